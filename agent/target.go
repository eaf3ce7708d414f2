package agent

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"berth"
)

// aimAt completes a check that leaves its target to its service: an HTTP check of a path, or the TCP check "true".
// The service's Hosts stand for its address too, since they do not resolve until the check passes.
func aimAt(w *wantedCheck, service *berth.ServiceDefinition, nodeAddress string) *wantedCheck {
	isPath := strings.HasPrefix(w.def.HTTP, "/")
	isPort := w.def.TCP == berth.OwnPort
	if w.def.Passive || service.SocketPath != "" || !isPath && !isPort && len(service.Hosts) == 0 {
		return w
	}
	def, address := *w.def, strings.Trim(cmp.Or(service.Address, nodeAddress), "[]")
	if isPath {
		def.HTTP = "http://" + net.JoinHostPort(address, strconv.Itoa(cmp.Or(service.Port, 80))) + def.HTTP
	}
	if isPort {
		def.TCP = net.JoinHostPort(address, strconv.Itoa(service.Port))
	}
	def.Resolved = map[string]string{}
	for _, name := range service.Hosts {
		def.Resolved[name] = address
	}
	return &wantedCheck{def: &def, bundled: w.bundled}
}
