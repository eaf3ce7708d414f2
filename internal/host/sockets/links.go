package sockets

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"regexp"
)

// ContainerLinks returns the subnets of the Docker networks that this process is in; none outside a container.
func ContainerLinks() (links []netip.Prefix) {
	if _, err := os.Stat("/.dockerenv"); err != nil {
		return nil
	}
	interfaces, _ := net.Interfaces() // without them there are no links
	for _, iface := range interfaces {
		// With host networking the interfaces are the host's. Only a veth names another one as its link.
		index, _ := os.ReadFile("/sys/class/net/" + iface.Name + "/ifindex")
		peer, _ := os.ReadFile("/sys/class/net/" + iface.Name + "/iflink")
		if bytes.Equal(index, peer) {
			continue
		}
		for _, p := range Prefixes(iface.Addrs()) {
			links = append(links, p.Masked())
		}
	}
	return links
}

// BridgePrefixes returns the host's addresses on Linux bridges, of which any may be a Docker network.
func BridgePrefixes() (list []netip.Prefix) {
	interfaces, _ := net.Interfaces()
	for _, iface := range interfaces {
		if _, err := os.Stat("/sys/class/net/" + iface.Name + "/bridge"); err == nil || IsEngineBridge(iface.Name) {
			list = append(list, Prefixes(iface.Addrs())...)
		}
	}
	return list
}

var engineBridge = regexp.MustCompile(`^(docker0|docker_gwbridge|br-[0-9a-f]{12}|docker-[0-9a-f]{8}|(cni-)?podman\d+)$`)

// IsEngineBridge reports whether an interface has a name that Docker or Podman gives. Not every br-* does: br-lan is a
// common name.
func IsEngineBridge(name string) bool { return engineBridge.MatchString(name) }
