package labels

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/text/plain"
	"berth/internal/text/servicename"
	"berth/internal/text/spelling"
)

// serviceName is a name as registered, and as given by the container.
type serviceName struct {
	dns      string
	original string
	alias    string // see servicename.Alias
}

const (
	maxNameBytes  = 63
	maxLegacyName = 255 // in the profile registrator
	maxNames      = 16  // of one port
)

// names are the service names for port p, and the setting that they come from.
func (b *builder) names(p Port, group bool) ([]serviceName, string) {
	st := b.keys.find(p, "name")
	var list []string
	from := "default"
	switch {
	case st != nil && st.value != "" && b.keys.compat:
		list, from = []string{st.value}, st.from()
	case st != nil && st.value != "":
		for _, n := range splitList(st.value) {
			if n = strings.TrimSpace(n); n != "" {
				list = append(list, n)
			}
		}
		from = st.from()
	}
	if len(list) > maxNames {
		b.keys.refuse(st, "only the first "+strconv.Itoa(maxNames)+" names are registered")
		list = list[:maxNames]
	}
	if len(list) == 0 {
		var base string
		base, from = b.defaultName()
		list = []string{base}
	}
	suffix := ""
	if st == nil || st.scope.general() {
		suffix = b.suffix(p, group)
	}
	out := make([]serviceName, 0, len(list))
	seen := map[string]bool{}
	for _, n := range list {
		sn := b.dnsName(n + suffix)
		if !seen[sn.dns] {
			seen[sn.dns] = true
			out = append(out, sn)
		}
	}
	for i := range out { // an alias is part of the ID, which must be unique
		if seen[out[i].alias] {
			out[i].alias = ""
		}
		seen[out[i].alias] = true
	}
	return out, from
}

// askedNames are the names in the container's settings, unless it is left out on purpose. They do
// not depend on ports, which a container that has ended does not show.
func (b *builder) askedNames() (names []string) {
	if reason, _ := b.excluded(); reason != "" {
		return nil
	}
	overridden := slices.ContainsFunc(b.out.Ports, func(rep berth.PortReport) bool { // see adviseOnPort
		return rep.Reason == reasonIgnored && rep.Title != "" && !rep.OnPurpose
	})
	if yes, known := spelling.YesNo(b.keys.general("ignore")); !overridden && (yes || !known && b.keys.general("ignore") != "") {
		return nil
	}
	for _, st := range b.keys.byField["name"] {
		if !st.label && st.scope.general() && b.out.Reason == reasonNoPorts && len(b.c.Wanted) == 0 {
			continue // many programs have a variable SERVICE_NAME of their own
		}
		if !st.label && !st.scope.general() && st.scope.hi < 10 && !b.ownsPort(st.scope) {
			continue // SERVICE_1_NAME is the first of a program's own list
		}
		for _, name := range splitList(st.value) {
			if name = strings.TrimSpace(name); name != "" && len(names) < maxNames {
				names = append(names, b.dnsName(name).dns)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (b *builder) suffix(p Port, group bool) string {
	if p.Number == 0 {
		return ""
	}
	s := "-" + strconv.Itoa(p.Number)
	switch b.opts.NamePortSuffix {
	case "always":
		return s
	case "never":
		return ""
	case "proto":
		if p.Proto != "tcp" {
			s += "-" + p.Proto
		}
	}
	if !group {
		return ""
	}
	return s
}

// defaultName is the name of a container without the key NAME.
func (b *builder) defaultName() (name, from string) {
	compose, _ := b.c.composeService()
	if b.keys.compat && b.opts.DefaultName == "image" {
		return legacyImageName(b.c.Image), "image"
	}
	image := imageName(b.c.Image)
	switch b.opts.DefaultName {
	case "container":
		return b.c.Name, "container name"
	case "auto":
		if s := b.c.Labels[labelSwarmService]; s != "" {
			return s, "label " + labelSwarmService
		}
		if compose != "" {
			return compose, "compose service"
		}
	case "compose":
		if compose != "" {
			return compose, "compose service"
		}
	}
	switch {
	case image != "":
		return image, "image"
	case compose != "":
		return compose, "compose service"
	case imageName(b.c.RepoTag) != "":
		return imageName(b.c.RepoTag), "image tag"
	}
	return b.c.Name, "container name"
}

// imageName is the last part of an image reference's path, without registry, tag and digest;
// "" for a bare ID or digest.
func imageName(ref string) string {
	if IsImageID(ref) {
		return ""
	}
	ref, _, _ = strings.Cut(ref, "@")
	ref = ref[strings.LastIndexByte(ref, '/')+1:]
	ref, _, _ = strings.Cut(ref, ":")
	return ref
}

// imageTag is the tag of an image reference, "" without one.
func imageTag(ref string) string {
	ref, _, _ = strings.Cut(ref, "@")
	_, tag, _ := strings.Cut(ref[strings.LastIndexByte(ref, '/')+1:], ":")
	return tag
}

// IsImageID reports whether an image was given by ID or digest only.
func IsImageID(ref string) bool {
	hex, digest := strings.CutPrefix(ref, "sha256:")
	if len(hex) < 12 || (!digest && len(hex) != 64) {
		return ref == ""
	}
	return strings.Trim(hex, "0123456789abcdef") == ""
}

// legacyImageName is what gliderlabs/registrator took: the last path element up to a colon.
func legacyImageName(ref string) string {
	ref = ref[strings.LastIndexByte(ref, '/')+1:]
	ref, _, _ = strings.Cut(ref, ":")
	return ref
}

// dnsName turns a name into a DNS label. The profile registrator changes only names that no catalog could hold.
func (b *builder) dnsName(name string) serviceName {
	if b.keys.compat && len(name) <= maxLegacyName && plain.Is(name) {
		return serviceName{dns: name, original: name}
	}
	dns := servicename.Label(name)
	if dns != name && !strings.EqualFold(dns, name) {
		b.keys.hint("the service " + strconv.Quote(cut(name, 80)) + " is registered as " + dns + ", because a name in DNS has only letters, digits and hyphens, 63 at most")
	}
	return serviceName{dns: dns, original: name, alias: servicename.Alias(name)}
}

// nameForbidden says why no container may have a service name, or "".
func (b *builder) nameForbidden(sn serviceName) string {
	name := sn.dns
	if strings.EqualFold(name, berth.ConsulServiceName) {
		return "the service " + berth.ConsulServiceName + " is the cluster's own servers; SERVICE_NAME gives another name"
	}
	if len(b.opts.AllowNames) == 0 {
		return ""
	}
	for _, g := range b.opts.AllowNames {
		if ok, err := path.Match(g, name); err == nil && ok {
			return ""
		}
		if ok, _ := path.Match(g, sn.alias); ok && sn.alias != "" {
			return ""
		}
	}
	return "service name " + name + " is not in the list of allowed names"
}

const maxIDBytes = 512

// id is the service ID. nth counts the names of a port: from the second one on the name is appended.
func (b *builder) id(a *accepted, group bool, name string, nth int) (id, from, problem string) {
	p := a.port
	port := ":" + strconv.Itoa(p.Number)
	proto := ""
	if p.Proto != "tcp" {
		proto = ":" + p.Proto
	}
	id, from = b.host.Node+":"+b.c.Name+port+proto, "default"
	if st := b.keys.find(p, "id"); st != nil && strings.TrimSpace(st.value) != "" && !b.inherited(p, "id") {
		id, from = strings.TrimSpace(st.value), st.from()
		if st.scope.general() && group {
			id += port + proto // else the ports would overwrite one another
		}
		if !*b.opts.AllowCustomID && !strings.HasPrefix(id, b.host.Node+":") {
			return "", from, "IDs outside " + b.host.Node + ": are not allowed here"
		}
	}
	id += a.target.suffix
	if nth > 0 {
		id += ":" + name
	}
	switch {
	case len(id) > maxIDBytes:
		return "", from, "the ID is longer than 512 bytes"
	case !plain.Is(id):
		return "", from, "the ID holds control characters"
	case id == berth.ConsulServiceID:
		return "", from, "the ID " + id + " is that of this host's own server"
	}
	return id, from, ""
}
