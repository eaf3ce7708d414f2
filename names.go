package berth

import (
	"iter"
	"strings"
)

// DNSNames returns the further names of an instance in DNS, and the service to which each name leads. They are in the
// metadata MetaNames, separated by blanks. A name with a dot at its end is complete ("shop.example.lan.", "*.shop.lan."); the
// others are below the catalog's domain ("shop-web-1.container"). "name=service" leads to another service.
func (s *ServiceInstance) DNSNames() iter.Seq2[string, string] {
	return func(yield func(name, service string) bool) {
		for entry := range strings.FieldsSeq(s.Meta[MetaNames]) {
			name, service, other := strings.Cut(entry, "=")
			if !other {
				service = s.Name
			}
			if !yield(name, service) {
				return
			}
		}
	}
}

// HasDNSName tells whether name is one of DNSNames and leads to the instance itself.
func (s *ServiceInstance) HasDNSName(name string) bool {
	for entry := range strings.FieldsSeq(s.Meta[MetaNames]) {
		if entry == name {
			return true
		}
	}
	return false
}

// ContainerName returns the name of the instance's container, or "" if it has none or the name is not known.
func (s *ServiceInstance) ContainerName() string {
	if name := s.Meta[MetaContainerName]; name != "" || s.Meta[MetaContainer] == "" {
		return name
	}
	if parts := strings.Split(s.ID, ":"); len(parts) > 2 && strings.EqualFold(parts[0], s.Node) {
		return parts[1] // of node:container:port
	}
	for name := range s.DNSNames() { // an older agent gives only the name's spelling in DNS
		if container, ok := strings.CutSuffix(name, ".container"); ok {
			return container
		}
	}
	return ""
}
