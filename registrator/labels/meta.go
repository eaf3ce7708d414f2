package labels

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/choice"
	"berth/internal/text/plain"
	"berth/registrator/internal/tagtemplate"
)

// Limits of Consul's API for service metadata.
const (
	maxMetaPairs = 64
	maxMetaKey   = 128
	maxMetaValue = 512
	reservedMeta = 10 // room for the reserved keys
)

// meta is the metadata of a service: the settings that are no control keys, and the reserved keys.
func (b *builder) meta(p Port, name serviceName) map[string]string {
	out := map[string]string{}
	if hold, ok := b.keys.yesNo("dns_hold", b.keys.value(p, "dns_hold")); ok { // first: no limit may drop it
		out[berth.MetaDNSHold] = strconv.FormatBool(hold)
	}
	for _, key := range choice.Keys {
		if parsed := key.Parse(b.keys.value(p, key.Name)); parsed != "" {
			out[key.Name] = parsed
		}
		for _, field := range []string{key.Name, "meta_" + key.Name} {
			if st := b.attribute(p, field); st != nil && key.IsWrong(st.value) {
				b.keys.reject(field, st.value, "want "+key.Want)
			}
		}
	}
	for _, explicit := range []bool{true, false} { // SERVICE_META_X goes before SERVICE_X
		for _, field := range b.keys.fields { // sorted: with too many of them always the same ones are left out
			if st := b.attribute(p, field); st != nil && b.isExplicit(st) == explicit {
				b.addMeta(out, st, explicit)
			}
		}
	}
	b.reserved(out, p, name)
	return out
}

func (b *builder) isExplicit(st *setting) bool {
	return strings.HasPrefix(st.field, "meta_") && b.keys.applies(st)
}

// addMeta adds one setting, unless a filter or a limit forbids it.
func (b *builder) addMeta(out map[string]string, st *setting, explicit bool) {
	if why := b.metaForbidden(st, explicit); why != "" {
		b.keys.drop(st, why)
		return
	}
	key := st.field
	if explicit {
		key = strings.TrimPrefix(key, "meta_")
	}
	key = metaKey(key)
	_, taken := out[key]
	switch {
	case key == "" || strings.HasPrefix(key, berth.MetaPrefix) || strings.HasPrefix(key, "consul-"):
		b.keys.refuse(st, "reserved metadata key")
	case len(key) > maxMetaKey || len(st.value) > maxMetaValue:
		b.keys.refuse(st, "longer than metadata may be (key 128, value 512 bytes)")
	case taken:
		b.keys.refuse(st, "another key gives this metadata")
	case len(out) >= maxMetaPairs-reservedMeta:
		b.keys.refuse(st, "more metadata than "+strconv.Itoa(maxMetaPairs-reservedMeta)+" keys")
	default:
		out[key] = st.value
		if !st.label {
			b.keys.exported[st.name] = true
		}
	}
}

// attribute is the setting of field that decides for p, when it is metadata.
func (b *builder) attribute(p Port, field string) *setting {
	list := b.keys.byField[field]
	for i := range list {
		st := &list[i]
		if !st.scope.covers(p) {
			continue
		}
		if b.keys.isControl(st) && !strings.HasPrefix(field, "meta_") && !isNoChoice(st) {
			continue
		}
		if st.value == "" {
			return nil
		}
		return st
	}
	return nil
}

// isNoChoice reports whether st has one of choice.Keys, and a value that means nothing to DNS. It is plain metadata.
func isNoChoice(st *setting) bool {
	return slices.ContainsFunc(choice.Keys, func(key choice.Key) bool {
		return key.Name == st.field && key.Parse(st.value) == ""
	})
}

// metaForbidden says why the option env_meta keeps st out of the metadata, or "".
func (b *builder) metaForbidden(st *setting, explicit bool) string {
	if explicit {
		return ""
	}
	switch b.opts.EnvMeta {
	case "none":
		return "metadata from keys is switched off (env_meta none)"
	case "labels":
		if !st.label {
			return "metadata from variables is switched off (env_meta labels)"
		}
	case "filtered":
		switch {
		case strings.HasPrefix(st.field, "check_"), st.field == "ip":
			return "not exported to metadata"
		case st.secret:
			return "it looks like a secret; a label of this name would be exported"
		}
	}
	return ""
}

// metaKey replaces characters that a metadata key cannot have.
func metaKey(s string) string {
	return strings.Map(func(c rune) rune {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_':
			return c
		}
		return '_'
	}, s)
}

// identity returns the metadata that says which run of which container an instance belongs to.
func (b *builder) identity() map[string]string {
	c := b.c
	out := map[string]string{
		berth.MetaSource: berth.SourceDocker, berth.MetaOwner: b.host.Engine + "/" + c.ID + "/" + c.Started,
		berth.MetaContainer: ShortID(c.ID), berth.MetaStarted: c.Started, berth.MetaEngine: b.host.Engine,
	}
	if c.Image != "" {
		out[berth.MetaImage] = cut(c.Image, maxMetaValue)
	}
	return out
}

// reserved adds the metadata that containers cannot set.
func (b *builder) reserved(out map[string]string, p Port, name serviceName) {
	maps.Copy(out, b.identity())
	if p.Number > 0 {
		out[berth.MetaProto] = p.Proto
	}
	if name.original != name.dns {
		out[berth.MetaOrigName] = cut(name.original, maxMetaValue)
	}
	if names := b.dnsNames(p, name); len(names) > 0 {
		out[berth.MetaNames] = strings.Join(names, " ")
	}
	if v := b.keys.value(p, "ttl"); v != "" {
		if d, err := parseDuration(v); err == nil {
			out[berth.MetaDNSTTL] = d.String()
		} else {
			b.keys.reject("ttl", v, err.Error())
		}
	}
}

// tags are those of the container, those of the configuration, and the protocol unless it is TCP.
func (b *builder) tags(p Port, vars variables) []string {
	var out []string
	seen := map[string]bool{}
	add := func(list []string) {
		for _, t := range list {
			if !b.keys.compat {
				if t = strings.TrimSpace(t); t == "" || seen[t] {
					continue
				}
			}
			if !plain.Is(t) {
				b.keys.unusable("tag " + plain.Line(cut(t, 80)) + ": it holds control characters")
				continue
			}
			seen[t] = true
			out = append(out, t)
		}
	}
	own := b.keys.value(p, "tags")
	if own != "" && b.opts.AllowTagTemplates {
		text, err := tagtemplate.RunUntrusted(own, b.c.Inspect)
		if err != nil {
			b.keys.reject("tags", own, err.Error())
			own = ""
		} else {
			own = text
		}
	}
	if !b.keys.compat {
		own = vars.expand(own)
	}
	add(splitList(own))
	if b.c.TagsErr != nil {
		b.keys.note("-tags: " + b.c.TagsErr.Error())
	}
	add(splitList(b.c.Tags))
	if b.opts.AutoTags {
		add(b.autoTags())
	}
	if p.Proto == "udp" || (p.Proto == "sctp" && !b.keys.compat) {
		add([]string{p.Proto})
	}
	return out
}

func (b *builder) autoTags() []string {
	tags := []string{imageTag(b.c.Image), b.c.Labels[labelComposeProject], b.c.Labels[labelPodmanProject], ShortID(b.c.ID)}
	if b.c.Hostname != ShortID(b.c.ID) {
		tags = append(tags, b.c.Hostname)
	}
	out := tags[:0]
	for _, t := range tags {
		if t != "" {
			out = append(out, t)
		}
	}
	return out
}

// weights are the SRV weights; nil: as usual.
func (b *builder) weights(p Port) *berth.Weights {
	w := berth.Weights{Passing: 1, Warning: 1}
	set := false
	for _, x := range []struct {
		field string
		least int
		value *int
	}{{"weight", 1, &w.Passing}, {"weight_warning", 0, &w.Warning}} {
		v := b.keys.value(p, x.field)
		if v == "" {
			continue
		}
		n, err := strconv.Atoi(strings.TrimSpace(v))
		if err != nil || n < x.least || n > 65535 {
			b.keys.reject(x.field, v, "want a number from "+strconv.Itoa(x.least)+" to 65535")
			continue
		}
		*x.value, set = n, true
	}
	if !set {
		return nil
	}
	return &w
}
