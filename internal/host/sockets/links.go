package sockets

import (
	"bytes"
	"net"
	"net/netip"
	"os"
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
