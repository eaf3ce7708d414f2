package servicecmd

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// What a person should know when a device is registered or deregistered. A request that fails only omits a note.

// compareWithFormer looks at what the agent has under the definition's ID. The catalog ignores the case of IDs and the
// agent does not, so two spellings would overwrite each other for ever.
func compareWithFormer(e *cli.Env, def *berth.ServiceDefinition) (mistakes []string) {
	id := cmp.Or(def.ID, def.Name)
	services, _ := e.Agent.Agent().Services(e.Ctx)
	for other := range services {
		if other != id && strings.EqualFold(other, id) {
			mistakes = append(mistakes, fmt.Sprintf("this agent has the ID %q, and the catalog ignores case: use that spelling", other))
		}
	}
	if names := strings.Fields(services[id].Meta[berth.MetaNames]); len(names) > 0 && len(def.Hosts) == 0 {
		e.Errorf("Note: without -hosts, it loses the name %s", plain.Some(names, 5, plain.Line))
	}
	return mistakes
}

func noteOnDevice(e *cli.Env, def *berth.ServiceDefinition) {
	text := "It is in DNS while it is healthy. `berth explain " + plain.Operand(def.Name) + "` shows the result."
	if def.Checks[0].HTTP != "" {
		text += " With a self-signed certificate, use -check-tcp instead."
	} else if len(def.Tags) == 0 {
		text += " If it has a web page, add -tag http or -tag https, so that berth offers a URL."
	}
	e.Paragraph("", text)
	if _, err := netip.ParseAddr(def.Address); err != nil && def.Address != "" {
		if r, _ := e.Agent.Agent().Resolve(e.Ctx, "", def.Address, "A"); r.Status == "NXDOMAIN" {
			e.Paragraph("Warning: ", "DNS does not know "+def.Address+", so clients cannot reach the device by its new names. "+
				"/etc/hosts and mDNS do not count: give its IP address.")
		}
	}
	entries, _ := e.Agent.Live().Health().Service(e.Ctx, def.Name, client.CatalogQuery{})
	for _, x := range entries {
		if why := differs(def, x); why != "" {
			e.Paragraph("Note: ", fmt.Sprintf("%s has registered it %s. If that is the same device, repeat this command there.", x.Node.Name, why))
		}
	}
}

// differs says how an instance with the definition's ID would keep a wrong address in DNS, or returns "".
func differs(def *berth.ServiceDefinition, x *berth.HealthEntry) string {
	s := x.Service
	switch {
	case s.ID != cmp.Or(def.ID, def.Name), def.Address == "": // without an address, each host means itself
		return ""
	case s.Address != def.Address || s.Port != def.Port:
		return fmt.Sprintf("with the address %q and the port %d", s.Address, s.Port)
	case !slices.ContainsFunc(x.Checks, func(c *berth.Check) bool { return c.ServiceID != "" }):
		return "without a check"
	}
	return ""
}

// otherHosts returns, for a terminal, the hosts whose agents have an instance with this ID.
func otherHosts(e *cli.Env, id string) string {
	if e.Width() == 0 {
		return ""
	}
	all, _ := e.Agent.Live().Catalog().Fleet(e.Ctx)
	var nodes []string
	for _, n := range all.Nodes {
		if n.Status != "" && slices.ContainsFunc(n.Instances, func(x apitypes.FleetInstance) bool { return x.ID == id }) {
			nodes = append(nodes, n.Node)
		}
	}
	return plain.Some(nodes, 5, plain.Line)
}

// deregisterFailed reports the error, and returns the exit status.
func deregisterFailed(e *cli.Env, id string, err error) int {
	if client.HasStatus(err, http.StatusNotFound) {
		if hosts := otherHosts(e, id); hosts != "" {
			return e.Errorf("Error: %q is registered on %s, and not with this agent: run the command there.", id, hosts)
		}
		defer inventory.SuggestInstance(e, id)
	}
	return e.Errorf("Error deregistering service %q: %v", id, err)
}
