package agent

import (
	"strings"

	"berth"
	"berth/agent/check"
)

// isLocalAlias tells whether the target of an alias check is on this node.
func isLocalAlias(node string, def *berth.CheckDefinition) bool {
	return def.AliasNode == "" || strings.EqualFold(def.AliasNode, node)
}

// refreshAliases updates the alias checks of a service after one of its checks has changed. A check of the node ("")
// concerns all of them.
func (h *host) refreshAliases(serviceID string) {
	if serviceID != "" {
		h.follow(h.aliases.get(serviceID))
		return
	}
	for _, aliases := range h.aliases.idMap {
		h.follow(aliases)
	}
}

func (h *host) follow(aliases idSet) {
	for id := range aliases {
		h.checks.get(id).followLocal()
	}
}

// followLocal gives an alias check the status of its target on this node.
func (c *localCheck) followLocal() {
	h, target := c.host, c.def.AliasService
	var checks []*berth.Check
	for _, set := range []idSet{h.byService.get(target), h.byService.get("")} {
		for id := range set {
			if id != c.id {
				checks = append(checks, h.checks.get(id).row)
			}
		}
	}
	svc := h.services.get(target)
	found := target == "" || (svc != nil && !svc.hidden)
	r := check.AliasOf(checks, target, h.cfg.Node, found)
	c.setResult(r.Status, r.Output)
}
