package explaincmd

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/text/plain"
)

// The forms of DNS names that explain takes besides SERVICE.service.DOMAIN. Each captures a name and its domain.
var (
	srvForm       = regexp.MustCompile(`^_([^.]+)\._tcp\.(?:service\.)?(.+)$`)
	shortForm     = regexp.MustCompile(`^([^.]+)\.` + berth.SearchLabel + `\.(.+)$`)
	containerForm = regexp.MustCompile(`^(.+\.(?:container|project))\.(.+)$`)
)

// resolveDNSName adds the services behind a host name, or a name of one of the forms above.
func (m *nameMatch) resolveDNSName(arg string) {
	name := dnsName(arg)
	if service, ok := m.cutDomain(srvForm, name); ok {
		m.resolveService(service)
	} else if service, ok := m.cutDomain(shortForm, name); ok {
		m.resolveService(service)
	} else if container, ok := m.cutDomain(containerForm, name); ok {
		m.addHolders(strings.ReplaceAll(container, "_", "-"))
	} else {
		m.traceHost(name)
	}
}

func dnsName(arg string) string { return strings.ToLower(strings.TrimSuffix(arg, ".")) }

// cutDomain returns what precedes the catalog's domain in a name of this form, and selects the name's datacenter.
func (m *nameMatch) cutDomain(form *regexp.Regexp, name string) (string, bool) {
	parts := form.FindStringSubmatch(name)
	if parts == nil {
		return "", false
	}
	m.domain = parts[2]
	return parts[1], !errors.Is(m.readAgent(), errOtherDomain)
}

func (m *nameMatch) resolveService(service string) {
	m.name, m.serviceOnly = service, true
	m.resolve()
}

// addHolders adds the services of the instances that have this entry in berth.MetaNames.
func (m *nameMatch) addHolders(entry string) {
	services, err := m.catalog().Services(m.e.Ctx, inventory.HoldersOf(entry))
	m.note(err)
	for _, service := range slices.Sorted(maps.Keys(services)) {
		m.addService(service)
		m.subset, m.complete = true, true
	}
}

func seeResolve(name string) string {
	return "`berth resolve " + plain.Operand(name) + "` shows what DNS returns for it"
}
