package hostdns

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"berth"
)

// StubListener is the address of systemd-resolved.
var StubListener = netip.MustParseAddr("127.0.0.53")

// EmbeddedDNS is Docker's resolver on user-defined networks. From version 26 a comment names its
// upstreams, as host(IP) those that it asks from the host's network namespace.
var (
	EmbeddedDNS = netip.MustParseAddr("127.0.0.11")
	ExtServers  = regexp.MustCompile(`(?m)^# ExtServers: \[(.*)\]`)
)

// LinkAddr is the address of the link of mode resolved.
var LinkAddr = netip.MustParseAddr("169.254.53.53")

// SearchDomain is berth's entry in the search list, for the catalog's domain.
func SearchDomain(domain string) string { return berth.SearchLabel + "." + domain }

// FormerSearchDomain is the entry of releases up to 0.2.0. With it, a container's short name reaches the agent as a full
// one, which must be answered even if the container's Compose project has a service of that name.
func FormerSearchDomain(domain string) string { return "service." + domain }

// WithoutOwn returns a search list without berth's entries.
func WithoutOwn(list []string, domain string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool {
		s = strings.TrimSuffix(s, ".")
		return s == SearchDomain(domain) || s == FormerSearchDomain(domain)
	})
}

// LocalName is a name that exists in every datacenter with a leader.
func LocalName(domain string) string { return "consul.service." + domain }

// LocalLabel is the first label of LocalName. With a search list both resolve to the same addresses. Without one, label is the
// default domain itself and tests nothing.
const LocalLabel = "consul"

// OwnAddr is where containers query berth. It is on the loopback interface, but outside 127/8, which is a container's own.
// No engine takes a link-local range for its bridges.
var OwnAddr = netip.MustParseAddr("169.254.53.1")

// Absolute adds the dot that keeps a resolver from trying the search list.
func Absolute(name string) string { return strings.TrimSuffix(name, ".") + "." }
