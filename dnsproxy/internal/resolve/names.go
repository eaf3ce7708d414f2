package resolve

import (
	"strings"

	"berth"
)

// kind is what a name under the catalog's domain asks about.
type kind int

const (
	kindNone    kind = iota // no such name
	kindEmpty               // no records, but names below
	kindApex                // the domain itself
	kindNS                  // ns.<domain>: this host
	kindService             // [tag.]<service>.service
	kindNode                // <node>.node
	kindQuery               // <prepared query>.query
	kindAddr                // <hexadecimal IP address>.addr

	kindContainer // <container>.container
	kindProject   // <Compose service>.<project>.project
)

// catalogName is a parsed catalog name.
type catalogName struct {
	kind kind
	name string // service, node, query, container, Compose service with its project, or hexadecimal digits
	tag  string
	open bool   // _tag.service: names of the form _service._tag may exist below
	dc   string // "" is the local datacenter
}

// ReservedLabels are the keywords of parseCatalogName: the catalog's domain cannot have one of them.
var ReservedLabels = []string{"service", "node", "query", "addr", "container", "project", "connect", "virtual", "ingress"}

// parseCatalogName reads the labels left of the domain. The first keyword from the right is the kind; the labels left of
// it are the name, the labels right of it the datacenter.
func parseCatalogName(labels []string) catalogName {
	for _, l := range labels {
		if strings.IndexFunc(l, func(r rune) bool { return r <= ' ' || r == '.' || r == 0x7f }) >= 0 {
			return catalogName{}
		}
	}
	if len(labels) == 0 {
		return catalogName{kind: kindApex}
	}
	if prefix, ok := searchPrefix(labels); ok && !endsInKeyword(prefix) {
		return serviceName(prefix)
	}
	for i := len(labels) - 1; i >= 0; i-- {
		var n catalogName
		parts := labels[:i]
		switch labels[i] {
		case "service":
			n = serviceName(parts)
		case "node":
			n = catalogName{kind: kindNode, name: strings.Join(parts, ".")}
		case "query":
			n = queryName(parts)
		case "container":
			n = catalogName{kind: kindContainer, name: strings.Join(parts, ".")}
		case "project":
			n = projectName(parts)
		case "addr":
			n = catalogName{kind: kindAddr, name: strings.Join(parts, ".")}
		case "connect", "virtual", "ingress": // service mesh: such names never exist
			return catalogName{}
		default:
			continue
		}
		if i == 0 {
			n = catalogName{kind: kindEmpty}
		}
		return n.locate(labels[i+1:])
	}
	return bareName(labels)
}

// bareName is a name without a keyword: ns, a datacenter, or the _service._proto form.
func bareName(labels []string) catalogName {
	for i := len(labels) - 1; i >= 0; i-- {
		if strings.HasPrefix(labels[i], "_") {
			return serviceName(labels[:i+1]).locate(labels[i+1:])
		}
	}
	if len(labels) == 1 && labels[0] == "ns" {
		return catalogName{kind: kindNS}
	}
	if len(labels) == 1 && labels[0] == berth.SearchLabel {
		return catalogName{kind: kindEmpty}
	}
	if len(labels) == 1 && labels[0] == "dc" {
		return catalogName{}
	}
	return catalogName{kind: kindEmpty}.locate(labels)
}

// locate reads the labels right of the keyword: nothing, dc, or dc.dc.
func (n catalogName) locate(rest []string) catalogName {
	switch {
	case len(rest) == 0:
	case len(rest) == 1, len(rest) == 2 && rest[1] == "dc":
		n.dc = rest[0]
	default:
		return catalogName{}
	}
	return n
}

// serviceName reads [tag.]service or _service._tag, where _tcp stands for no tag.
func serviceName(parts []string) catalogName {
	n := len(parts)
	if n == 0 {
		return catalogName{kind: kindEmpty}
	}
	if n == 2 && parts[0][0] == '_' && parts[1][0] == '_' {
		z := catalogName{kind: kindService, name: parts[0][1:], tag: parts[1][1:]}
		if z.tag == "tcp" {
			z.tag = ""
		}
		return z
	}
	if n == 1 && parts[0] == "_tcp" {
		return catalogName{kind: kindEmpty}
	}
	return catalogName{kind: kindService, name: parts[n-1], tag: strings.Join(parts[:n-1], "."), open: n == 1 && parts[0][0] == '_'}
}

// projectName reads service.project.
func projectName(parts []string) catalogName {
	if len(parts) < 2 {
		return catalogName{kind: kindEmpty}
	}
	return catalogName{kind: kindProject, name: strings.Join(parts, ".")}
}

// queryName reads name or _name._tcp.
func queryName(parts []string) catalogName {
	n := len(parts)
	if n == 0 {
		return catalogName{kind: kindEmpty}
	}
	if n > 1 && parts[0][0] == '_' && parts[n-1][0] == '_' {
		parts = parts[:n-1]
		return catalogName{kind: kindQuery, name: strings.Join(parts, ".")[1:]}
	}
	return catalogName{kind: kindQuery, name: strings.Join(parts, ".")}
}
