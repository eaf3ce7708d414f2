package labels

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth/internal/text/plain"
)

// Labels whose names begin with one of Options.LabelTags become tags `name=value`, whole. Those for Traefik follow rules of their own:
// Traefik's provider for Docker reads the labels of a container once, its provider for Consul's catalog reads the tags of each
// instance. With these rules both serve a container alike.
//
//   - One instance gets the tags, so that no router is defined twice: that of the port which the first label
//     `...loadbalancer.server.port` names, or else of the lowest registered TCP port.
//   - If a port that a label names is not registered, no instance gets them: another port may not be meant for Traefik's users.
//   - The container's other instances get `traefik.enable=false`, because Traefik would make a router for each of them. It looks at the
//     tags of all instances of a service together, though, so an instance of the same service gets this tag only if
//     `traefik.enable=true` is there as well.
//   - `...loadbalancer.server.port` names a port of the container, and Traefik would use it in place of the registered one: see portTag.
//     `...loadbalancer.healthcheck.port` is left out: Traefik then asks the port that it serves.
//   - A router without a service gets one of its own, see ownServices.
//   - If one of the labels cannot become a tag, or begins with `Traefik.`, no instance gets them: the label may be the one that asks
//     for a password.
const (
	traefikPrefix   = "traefik."
	traefikEnabled  = "traefik.enable=true"
	traefikDisabled = "traefik.enable=false"
)

// traefikPort matches the labels that name the container's port for one of Traefik's services. Its groups are the part that all
// labels of this service begin with, and http, tcp or udp.
var traefikPort = regexp.MustCompile(`(?i)^(traefik\.(http|tcp|udp)\.services\.[^.]+\.)loadbalancer\.server\.port$`)

// traefikRouter matches the labels of a router. Its groups are http, tcp or udp, and the router's name.
var traefikRouter = regexp.MustCompile(`(?i)^traefik\.(http|tcp|udp)\.routers\.([^.]+)\.`)

var traefikHealthPort = regexp.MustCompile(`(?i)^traefik\.http\.services\.[^.]+\.loadbalancer\.healthcheck\.port$`)

// labelTags are the tags that come from a container's labels.
type labelTags struct {
	common  []string // for all instances
	traefik []string // for the instance at
	at      *accepted
	service string // name of its service
}

// readLabelTags reads the labels of a container with these registered ports. group says that there are several.
func (b *builder) readLabelTags(ports []accepted, group bool) {
	t := &b.labels
	traefik, refused := map[string]string{}, false
	for _, name := range slices.Sorted(maps.Keys(b.c.Labels)) {
		wanted, forTraefik := name, hasPrefixFold(name, traefikPrefix)
		if forTraefik {
			wanted = traefikPrefix + name[len(traefikPrefix):]
		}
		if !slices.ContainsFunc(b.opts.LabelTags, func(prefix string) bool { return strings.HasPrefix(wanted, prefix) }) {
			continue
		}
		value, why := b.c.Labels[name], ""
		switch {
		case wanted != name:
			why = "Traefik wants `traefik.` in lower case"
		case !plain.Is(name + value):
			why = "it holds control characters"
		case len(t.common)+len(traefik) == maxKeys:
			why = "only " + strconv.Itoa(maxKeys) + " labels become tags"
		case traefikHealthPort.MatchString(name):
			b.keys.note("label " + cut(name, 80) + ": no tag, because Traefik checks the port that it serves")
		case strings.EqualFold(name, "traefik.enable"):
			on, _ := strconv.ParseBool(value) // Ansible writes True
			traefik["traefik.enable"] = strconv.FormatBool(on)
		case forTraefik:
			traefik[name] = value
		default:
			t.common = append(t.common, name+"="+value)
		}
		if why != "" {
			b.keys.note("label " + plain.Line(cut(name, 80)) + ": no tag, because " + why)
			refused = refused || forTraefik
		}
	}
	if len(ports) == 0 || len(traefik) == 0 && !refused {
		return
	}
	if !refused {
		t.at = b.traefikPort(ports, traefik)
	}
	if t.at == nil {
		t.traefik = []string{traefikDisabled}
		return
	}
	names, _ := b.names(t.at.port, group)
	t.service = names[0].dns
	b.useCatalogProvider(traefik)
	ownServices(traefik, t.at.port)
	for _, name := range slices.Sorted(maps.Keys(traefik)) {
		if tag := portTag(ports, t.at, traefik, name); tag != "" {
			t.traefik = append(t.traefik, tag)
		}
	}
}

// of returns the tags of the nth service of a port; name is that service's.
func (t *labelTags) of(a *accepted, nth int, name string) []string {
	switch {
	case len(t.traefik) == 0, name == t.service && a != t.at && !slices.Contains(t.traefik, traefikEnabled):
		return t.common
	case a == t.at && nth == 0:
		return slices.Concat(t.common, t.traefik)
	}
	return append(slices.Clip(t.common), traefikDisabled)
}

// traefikPort chooses the port whose instance gets the tags for Traefik; nil: none.
func (b *builder) traefikPort(ports []accepted, labels map[string]string) *accepted {
	var first *accepted
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if !traefikPort.MatchString(name) {
			continue
		}
		a := registered(ports, labels, name)
		if a == nil {
			b.keys.note("label " + cut(name, 80) + "=" + cut(labels[name], 80) + ": this port is not registered, so Traefik does not serve the container")
			return nil
		}
		first = cmp.Or(first, a)
	}
	if first != nil {
		return first
	}
	i := slices.IndexFunc(ports, func(a accepted) bool { return a.port.Proto == "tcp" }) // they are sorted
	return &ports[max(i, 0)]
}

// registered returns the port that the label name, which traefikPort matches, has as its value; nil: it is not registered.
func registered(ports []accepted, labels map[string]string, name string) *accepted {
	proto := "tcp"
	if hasPrefixFold(name, traefikPrefix+"udp.") {
		proto = "udp"
	}
	for i := range ports {
		if p := ports[i].port; p.Proto == proto && strconv.Itoa(p.Number) == labels[name] {
			return &ports[i]
		}
	}
	return nil
}

// portTag is the tag for a label of Traefik on the instance at; "" for none. Only a label that names a port changes. It is left out for
// the instance's own port, unless no other label defines the service: then a tag says what holds anyhow, so that the service exists.
// For another port of the container the tag has the number that is registered.
func portTag(ports []accepted, at *accepted, labels map[string]string, name string) string {
	m := traefikPort.FindStringSubmatch(name)
	if m == nil {
		return name + "=" + labels[name]
	}
	service, proto := m[1], m[2]
	defined := false
	for other := range labels {
		defined = defined || other != name && hasPrefixFold(other, service)
	}
	a := registered(ports, labels, name)
	switch {
	case a == at && defined:
		return ""
	case a == at && strings.EqualFold(proto, "http"):
		return service + "loadbalancer.server.scheme=http"
	}
	return name + "=" + strconv.Itoa(a.target.at.Port.Number)
}

// ownServices adds labels that lead each router to a service with the router's name, unless the container has labels about services.
// Traefik would lead the router to all instances of the service in the catalog: the containers of one image, or those that are called
// web in several Compose projects, whatever sites they serve.
func ownServices(labels map[string]string, p Port) {
	has := func(prefix string) bool {
		for name := range labels {
			if hasPrefixFold(name, prefix) {
				return true
			}
		}
		return false
	}
	added := map[string]string{}
	for name := range labels {
		m := traefikRouter.FindStringSubmatch(name)
		if m == nil || strings.EqualFold(m[1], "udp") != (p.Proto == "udp") || has(traefikPrefix+m[1]+".services.") || has(m[0]+"service") {
			continue
		}
		added[m[0]+"service"] = m[2]
		added[traefikPrefix+m[1]+".services."+m[2]+".loadbalancer.server.port"] = strconv.Itoa(p.Number)
	}
	maps.Copy(labels, added)
}

// ForTraefik tells whether Traefik serves an instance with these tags. With `watch: true` Traefik follows the names and tags of
// services, and the checks. A further instance of a service changes only the checks, so it needs one.
func ForTraefik(tags []string) bool {
	return slices.ContainsFunc(tags, func(tag string) bool { return strings.HasPrefix(tag, traefikPrefix) && tag != traefikDisabled })
}

// forTraefik reports whether labels ask Traefik to serve c.
func (c *Container) forTraefik() bool {
	for name, value := range c.Labels {
		if ForTraefik([]string{name + "=" + value}) {
			return true
		}
	}
	return false
}

// hasPrefixFold ignores case, as Traefik does in the names of labels.
func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}
