package dnsmasq

import (
	"net/netip"
	"slices"
	"strings"
)

// InterfaceAddr is an address of this host, with the length of its subnet.
type InterfaceAddr struct {
	Name   string
	Label  string // such as eth0:1; only IPv4 addresses have one
	Prefix netip.Prefix
}

// matches compares with names of interfaces, in which * stands for the rest.
func (a InterfaceAddr) matches(patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if prefix, _, wild := strings.Cut(pattern, "*"); wild {
			return strings.HasPrefix(a.Name, prefix)
		}
		return pattern != "" && (pattern == a.Name || pattern == a.Label)
	})
}
