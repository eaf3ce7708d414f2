package labels

import (
	"slices"

	"berth/internal/text/spelling"
)

// podExcluded says why a container of a Podman pod is left out, or "". All of them show the pod's
// ports, so only labels tell which one listens there.
func (b *builder) podExcluded() string {
	if !b.c.Infra && len(b.c.Pod) == 0 {
		return ""
	}
	own := b.podClaim(b.c)
	for _, other := range b.c.Pod {
		if b.podClaim(other) > own {
			return "the pod's ports belong to container " + other.Name
		}
	}
	if own == claimNone {
		return "infra container of a pod"
	}
	return ""
}

// How strongly a container claims the ports of its pod.
const (
	claimNone = iota
	claimUnlabelled
	claimPodName // the infra container has the pod's labels
	claimLabelled
)

func (b *builder) podClaim(c *Container) int {
	keys := b.opts.settingsOf(c, nil)
	if c.Infra {
		if len(keys.byField["name"]) > 0 {
			return claimPodName
		}
		return claimNone
	}
	if ignore, _ := spelling.YesNo(keys.general("ignore")); ignore {
		return claimUnlabelled
	}
	steers := func(st setting) bool { return st.field != "ignore" && keys.isControl(&st) }
	for _, list := range keys.byField {
		if slices.ContainsFunc(list, steers) {
			return claimLabelled
		}
	}
	if c.forTraefik() {
		return claimLabelled
	}
	return claimUnlabelled
}
