// Package domains defines the setting of `berth domain`: the domains below which a datacenter's containers may have
// host names, beside those of each agent's registrator.allow_hosts.
package domains

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"berth"
)

// Domain is one of the user's domains.
type Domain struct {
	Name        string // in lower case, without a final dot
	ProxyLabels bool   // names below it are also read from the labels of reverse proxies
	// Proof keeps such a name from displacing anything until a host's proxy has served it.
	Proof bool `json:",omitempty"`
}

// Shared are the defaults of registrator.allow_hosts. Routers and clouds have names in them too, so berth takes over all
// of one only if the user has added it.
var Shared = []string{"lan", "internal", "home.arpa", "test", "intranet", "private", "corp", "home"}

// Change is the body of PUT /v1/domain/<name>.
type Change struct {
	ProxyLabels *bool `json:",omitempty"` // nil: as before, or off for a new domain
	Proof       *bool `json:",omitempty"` // nil: as before, or on if this change turns ProxyLabels on
}

// Apply returns the domain after a change.
func (d Domain) Apply(c Change) (Domain, error) {
	proof := d.Proof || !d.ProxyLabels
	d.ProxyLabels = *cmp.Or(c.ProxyLabels, &d.ProxyLabels)
	if c.Proof != nil && !d.ProxyLabels {
		return d, berth.Invalid("A proof concerns only the names in proxy labels: add -proxy-labels, or leave -proof out")
	}
	d.Proof = d.ProxyLabels && *cmp.Or(c.Proof, &proof)
	return d, nil
}

// maxLength leaves room for a host name below the domain.
const maxLength = 251

// syntax wants a letter at the start of the last label, so that an address is no domain.
var syntax = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)

// Parse returns the Name of a domain as a user has written it.
func Parse(given string) (string, error) {
	name := strings.ToLower(strings.TrimSuffix(given, "."))
	if len(name) > maxLength || !syntax.MatchString(name) {
		return "", berth.Invalid(fmt.Sprintf("Invalid domain %.100q: write it like example.com, without a wildcard, "+
			"scheme or port, and an international one in its xn-- form", given))
	}
	return name, nil
}

// Has reports whether a host name or a wildcard, in lower case, is below the domain.
func (d Domain) Has(host string) bool { return strings.HasSuffix(host, "."+d.Name) }

// Proxied reports whether a host name in proxy labels counts.
func Proxied(list []Domain, host string) bool {
	return slices.ContainsFunc(list, func(d Domain) bool { return d.ProxyLabels && d.Has(host) })
}

// NeedsProof reports whether a host name in proxy labels needs a proof. The longest domain that reads the labels decides.
func NeedsProof(list []Domain, host string) bool {
	var longest Domain
	for _, d := range list {
		if d.ProxyLabels && d.Has(host) && len(d.Name) > len(longest.Name) {
			longest = d
		}
	}
	return longest.Proof
}

// HidesMetadata reports whether a host name or a wildcard would get the requests for Google's metadata server.
func HidesMetadata(host string) bool {
	return strings.HasSuffix("."+host, ".google.internal") || host == "*.internal"
}

// HidesShared reports whether host is a wildcard for all of a Shared domain.
func HidesShared(host string) bool {
	parent, wildcard := strings.CutPrefix(host, "*.")
	return wildcard && slices.Contains(Shared, parent)
}

// Allows reports whether a container may have a name in SERVICE_HOSTS. allowHosts is registrator.allow_hosts.
func Allows(list []Domain, allowHosts []string, host string) bool {
	added := slices.ContainsFunc(list, func(d Domain) bool { return d.Has(host) })
	listed := slices.ContainsFunc(allowHosts, func(zone string) bool {
		return strings.HasSuffix(host, "."+strings.ToLower(strings.Trim(zone, ".")))
	})
	return !HidesMetadata(host) && (added || listed && !HidesShared(host))
}
