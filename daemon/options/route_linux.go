//go:build !portable

package options

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// defaultRouteInterface names the interface of the IPv4 default route, or returns "". As in go-sockaddr, a route with
// a gateway wins. The kernel lists the routes to one destination by their metric.
func defaultRouteInterface() (name string, err error) {
	table, err := os.ReadFile("/proc/net/route")
	if err != nil {
		return "", fmt.Errorf("find the default route: %w: name an interface with GetInterfaceIP", err)
	}
	const device, gateway, mask, zero = 0, 2, 7, "00000000"
	for line := range strings.Lines(string(table)) {
		route := strings.Fields(line)
		if len(route) <= mask || route[mask] != zero || route[device] == "*" {
			continue
		}
		if route[gateway] != zero {
			return route[device], nil
		}
		name = cmp.Or(name, route[device])
	}
	return name, nil
}
