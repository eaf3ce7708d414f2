package domains

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/internal/text/plain"
)

// MetaRefused says why a service lacks one of the Hosts of its definition.
const MetaRefused = berth.MetaPrefix + "refused-host"

const (
	notAHost = "not a host name such as shop.example.lan or *.shop.lan"

	maxHostsBytes    = 512 // of a value in the metadata
	maxMetaWithHosts = 61  // of 64 pairs; the others list the granted, borrowed and refused names
)

var hostSyntax = regexp.MustCompile(`^(\*\.)?([a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// IsHost reports whether name is a host name or a wildcard, in lower case and without a final dot.
func IsHost(name string) bool { return len(name) <= 253 && hostSyntax.MatchString(name) }

// Refusal says why no service may have a name, or returns "". allowHosts is registrator.allow_hosts.
func Refusal(list []Domain, allowHosts []string, name string) string {
	_, parent, _ := strings.Cut(name, ".")
	switch {
	case !IsHost(name):
		return notAHost
	case Allows(list, allowHosts, name):
		return ""
	case HidesMetadata(name):
		return "Google's cloud answers its metadata there: programs would send their questions to the container"
	case HidesShared(name):
		return "not below a domain of your own, and would hide your network's names; `berth domain add " + parent + "` on a server allows that"
	}
	why := "not below a domain that registrator.allow_hosts allows: " + strings.Join(allowHosts, ", ")
	if len(list) > 0 {
		why += ", nor below an added one: " + plain.Some(list, 5, func(d Domain) string { return d.Name })
	}
	address, _ := netip.ParseAddr(name)
	switch {
	case !strings.Contains(parent, "."), address.IsValid():
	case IsPublicSuffix(parent):
		why += "; " + SuffixAdvice(name, "berth domain add")
	default:
		why += "; `berth domain add " + parent + "` on a server adds yours"
	}
	return why
}

// WrongAddress says that the address of a service has a port or brackets, is a URL or is a mistyped IP address, or returns "".
func WrongAddress(address string) string {
	isName := !strings.ContainsAny(address, ":/[ ") && strings.Trim(address, "0123456789.") != ""
	if ip, err := netip.ParseAddr(address); err == nil && ip.Zone() == "" || isName || address == "" {
		return ""
	}
	return fmt.Sprintf("DNS cannot return the address %.100q: give a valid IP address or a host name, "+
		"without brackets, and the port separately", address)
}

// ParseHosts returns the Hosts of a definition in the form of IsHost, each once. It does not look at the domains.
func ParseHosts(def *berth.ServiceDefinition) ([]string, error) {
	var hosts []string
	size, address := 0, strings.ToLower(strings.TrimSuffix(def.Address, "."))
	for _, given := range def.Hosts {
		name := strings.ToLower(strings.Trim(given, " ."))
		if slices.Contains(hosts, name) {
			continue
		}
		hosts, size = append(hosts, name), size+len(name+". ")
		var why string
		switch {
		case !IsHost(name):
			why = notAHost + "; write an international one in its xn-- form"
		case name == address, name[0] == '*' && strings.HasSuffix(address, name[1:]):
			why = "it is also the service's address, and would lead to itself; make that an IP address"
		case size > maxHostsBytes:
			why = fmt.Sprintf("the names of an instance may have %d bytes in all", maxHostsBytes)
		case len(def.Meta) > maxMetaWithHosts:
			why = fmt.Sprintf("a service with hosts may have %d pairs of metadata", maxMetaWithHosts)
		default:
			continue
		}
		return nil, berth.Invalid(fmt.Sprintf("Invalid host %.100q: %s", given, why))
	}
	return hosts, nil
}
