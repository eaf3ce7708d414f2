// Package consulservice reduces a service of Consul to what berth stores, and names what is lost or cannot work.
package consulservice

import (
	"fmt"
	"slices"
	"strings"

	"berth"
)

func isDefault(p berth.ServicePort) bool { return p.Default }

// Port returns the one port of a service. Consul 1.22 leaves port at 0 if there are named ports.
func Port(port int, ports []berth.ServicePort) int {
	if port != 0 || len(ports) == 0 {
		return port
	}
	return ports[max(slices.IndexFunc(ports, isDefault), 0)].Port
}

// SetPort is Port for a new registration, which it refuses if the choice is not clear. The warning
// is empty unless ports are dropped.
func SetPort(port *int, ports []berth.ServicePort) (warning string, err error) {
	switch i := slices.IndexFunc(ports, isDefault); {
	case len(ports) == 0:
		return "", nil
	case i < 0 || slices.ContainsFunc(ports[i+1:], isDefault):
		return "", berth.Invalid("mark exactly one of the service's ports as the default, or define one service for each, with port")
	case ports[i].Port == 0:
		return "", berth.Invalid("the default of the service's ports has no number: set its port")
	case *port != 0 && *port != ports[i].Port:
		return "", berth.Invalid("the service's port differs from the default of its ports: remove one of the two")
	}
	*port = Port(*port, ports)
	if others := otherPorts(*port, ports); others != "" {
		warning = fmt.Sprintf("only the default port is kept: in place of ports, set port to %d, "+
			"and for each of %.300q define a service with its own name and port", *port, others)
	}
	return warning, nil
}

func otherPorts(kept int, ports []berth.ServicePort) string {
	var others []string
	for _, p := range ports {
		if p.Port != kept {
			others = append(others, fmt.Sprintf("%s=%d", p.Name, p.Port))
		}
	}
	return strings.Join(others, " ")
}
