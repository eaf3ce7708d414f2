package servicecmd

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// What a person should know after a device was registered or deregistered. A request that fails only omits a note.

func noteOnDevice(e *cli.Env, def *berth.ServiceDefinition) {
	text := "It is in DNS while it is healthy. `berth explain " + plain.Operand(def.Name) + "` shows the result."
	if def.Checks[0].HTTP != "" {
		text += " If the device demands a login or has a self-signed certificate, use -check-tcp instead."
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
	case s.ID != def.ID && (def.ID != "" || s.ID != def.Name), def.Address == "":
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
