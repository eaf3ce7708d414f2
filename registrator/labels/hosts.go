package labels

import (
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/domains"
	"berth/internal/text/servicename"
)

// dnsNames are the further names of the instance of p in DNS, see berth.ServiceInstance.DNSNames: those of the key HOSTS, those
// in Traefik's rules, then the container and its Compose service.
func (b *builder) dnsNames(p Port, own serviceName) []string {
	var out []string
	size := 0
	fits := func(name string) bool { return size+len(name) < maxMetaValue || slices.Contains(out, name) }
	add := func(name, from string) {
		switch {
		case !fits(name):
			b.keys.note(from + ": " + cut(name, 80) + noRoom)
		case !slices.Contains(out, name):
			out = append(out, name)
			size += len(name) + 1
		}
	}
	if st := b.keys.find(p, "hosts"); st != nil && !(b.ownNamesOnly && b.inherited(p, "hosts")) &&
		(!st.scope.general() || len(b.out.Instances) == 0) { // else a name would lead to several ports
		advised := false
		for _, host := range splitList(st.value) {
			name := strings.ToLower(strings.Trim(host, " ."))
			switch why := b.hostForbidden(name); {
			case why != "":
				if !advised { // the advice is for the whole value
					why, advised = b.keys.suggest(st, why, b.allowedHosts(st)), true
				}
				b.keys.refuse(st, cut(host, 80)+": "+why)
			case fits(name + "."):
				add(name+".", st.from())
			default:
				b.keys.refuse(st, cut(name+".", 80)+noRoom)
			}
		}
	}
	if b.opts.TraefikService != "" {
		for label, host := range b.traefikHosts() {
			// It leads to this host's own proxy. With a proof, that is left to proxylabels.Reconcile.
			if domains.Proxied(b.host.Domains, host) && !domains.NeedsProof(b.host.Domains, host) {
				continue
			}
			if why := b.hostForbidden(host); why != "" {
				b.keys.note("label " + label + ": " + cut(host, 80) + ": " + why)
				continue
			}
			add(host+".="+b.opts.TraefikService, "label "+label)
		}
	}
	if own.alias != "" && b.nameForbidden(serviceName{dns: own.alias}) == "" {
		add(own.alias+servicename.AliasSuffix, "service name")
	}
	for _, name := range b.containerNames() {
		add(name, "container name")
	}
	return out
}

// containerNames are those of the container and of its Compose service.
func (b *builder) containerNames() (names []string) {
	if name := dnsPath(b.c.Name); name != "" {
		names = append(names, name+".container")
	}
	service, project := b.c.composeService()
	if service, project := dnsPath(service), dnsPath(project); service != "" && project != "" && !b.ownNamesOnly {
		names = append(names, service+"."+project+".project")
	}
	return names
}

const noRoom = " has no room, the names of an instance may have 512 bytes in all"

// hostInURL matches a host name, also in a URL without a path.
var hostInURL = regexp.MustCompile(`^(?:[a-z]+://)?([*\w.-]+?)\.?(?::[0-9]+)?/?$`)

// allowedHosts suggests a value for st in which each name that is refused has an allowed domain in place of its own.
// There is no suggestion if a name would be lost.
func (b *builder) allowedHosts(st *setting) suggestion {
	var hosts []string
	for name := range strings.FieldsFuncSeq(strings.ToLower(st.value), func(c rune) bool { return strings.ContainsRune(",; ", c) }) {
		m := hostInURL.FindStringSubmatch(name)
		if m == nil || len(b.opts.AllowHosts) == 0 || ParseAddr(m[1]).IsValid() {
			return suggestion{}
		}
		host := m[1]
		if b.hostForbidden(host) != "" {
			parts := strings.Split(host, ".")
			keep := min(len(parts), max(len(parts)-2, 1+strings.Count(host, "*")))
			host = strings.Join(parts[:keep], ".") + "." + strings.ToLower(strings.Trim(b.opts.AllowHosts[0], "."))
		}
		if b.hostForbidden(host) != "" || slices.Contains(hosts, host) {
			return suggestion{}
		}
		hosts = append(hosts, host)
	}
	return st.rewritten(st.name, strings.Join(hosts, ","))
}

// addInnerPort tells DNS the container's port p, from which it judges the SRV names that a complete name has. Other
// instances go without, since every agent holds the metadata of all.
func (b *builder) addInnerPort(def *berth.ServiceDefinition, p Port) {
	complete := strings.Contains(def.Meta[berth.MetaNames]+" ", ". ") ||
		strings.EqualFold(def.Name, b.opts.TraefikService)
	if complete && p.Number != def.Port && len(def.Meta) < maxMetaPairs {
		def.Meta[berth.MetaPort] = strconv.Itoa(p.Number)
	}
}

// composeService returns the labels that Compose sets.
func (c *Container) composeService() (service, project string) {
	if s := c.Labels[labelComposeService]; s != "" {
		return s, c.Labels[labelComposeProject]
	}
	return c.Labels[labelPodmanService], c.Labels[labelPodmanProject]
}

// hostForbidden says why no container gets a complete DNS name, or "".
func (b *builder) hostForbidden(name string) string {
	return domains.Refusal(b.host.Domains, b.opts.AllowHosts, name)
}

var (
	traefikHost = regexp.MustCompile(`(!\s*)?\bHost(?:SNI)?\(([^)]*)\)`)
	quoted      = regexp.MustCompile("[`\"']([^`\"']+)[`\"']")
)

// maxRuleBytes bounds the work of traefikHosts, which reads a container's rules once for each of its instances.
const maxRuleBytes = 1 << 20

// traefikRules returns the sorted labels that have rules, or none if the next instance would exceed maxRuleBytes.
func (b *builder) traefikRules() (labels []string) {
	left := maxRuleBytes / (len(b.out.Instances) + 1)
	for label, rule := range b.c.Labels {
		if !strings.HasPrefix(label, traefikPrefix) || !strings.HasSuffix(label, ".rule") {
			continue
		}
		if left -= len(label) + len(rule); left < 0 {
			b.keys.note("Traefik's rules exceed 1 MiB, counted once for each instance; instances above that limit get no names from them")
			return nil
		}
		labels = append(labels, label)
	}
	slices.Sort(labels)
	return labels
}

// traefikHosts yields the names in the rules of Traefik's routers, each with its label. HostSNI(`*`) names none.
func (b *builder) traefikHosts() iter.Seq2[string, string] {
	return func(yield func(label, host string) bool) {
		for _, label := range b.traefikRules() {
			for _, m := range traefikHost.FindAllStringSubmatch(b.c.Labels[label], -1) {
				for _, host := range quoted.FindAllStringSubmatch(m[2], -1) {
					if m[1] == "" && host[1] != "*" && !yield(label, strings.ToLower(host[1])) {
						return
					}
				}
			}
		}
	}
}

// dnsPath is the name of a container or project as DNS compares it: with hyphens in place of underscores; "" if it can be no
// DNS name.
func dnsPath(name string) string {
	name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || len(label) > maxNameBytes || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return ""
		}
	}
	return name
}

// ways are the addresses of an instance besides the registered one, see berth.Asker, and what the report says about them.
// There are none when the user chose the address, or published the port under another number: then this number is the one that
// clients know.
func (b *builder) ways(a *accepted) (ways map[string]berth.ServiceAddress, told []string) {
	p, at := a.port, a.target.at
	chosen := !slices.ContainsFunc(b.net.Wanted[p], func(s Socket) bool { return s.Port.Number == at.Port.Number })
	own := b.net.networkAt(at.IP)
	internal := own != nil
	switch {
	case b.net.kind() != "network", p.Number == 0, b.keys.firstOf(p, "ip", "address", "port") != "", b.opts.UseIPFromLabel != "", b.opts.IPFromContainer,
		!internal && !chosen && at.Port.Number != p.Number:
		if internal && own.ID != "" { // other hosts must know that it is a container's address
			only := berth.ServiceAddress{Address: at.IP.String(), Port: at.Port.Number}
			return map[string]berth.ServiceAddress{berth.NetworkTag(own.ID): only}, nil
		}
		return nil, nil
	}
	ways = map[string]berth.ServiceAddress{}
	tell := func(who string, s Socket) berth.ServiceAddress {
		told = append(told, who+": "+s.String())
		return berth.ServiceAddress{Address: s.IP.String(), Port: s.Port.Number}
	}
	for _, n := range b.net.Networks {
		if ip := b.preferred(p, n.IPv4, n.IPv6); ip.IsValid() && n.ID != "" && !n.RoutingMesh() {
			ways[berth.NetworkTag(n.ID)] = tell("containers in network "+n.Name, Socket{ip, p})
		}
	}
	if s := b.besideLAN(p, own); s.IP.IsValid() {
		ways[berth.HostTag] = tell("this host", s)
	}
	if internal && !b.keys.compat && len(b.bindings(p)) > 0 {
		if ts, _, _ := b.published(p, b.bindings(p)); len(ts) > 0 {
			ways[berth.PublishedTag] = tell("others", ts[0].at)
			return ways, told
		}
	}
	if internal && own.Overlay() {
		return ways, append(told, "others: none")
	}
	return ways, append(told, "others: "+at.String())
}
