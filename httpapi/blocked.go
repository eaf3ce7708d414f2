package httpapi

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	uiPrefix    = "/ui/"
	textBlocked = "Endpoint is blocked by agent configuration"
)

// otherPaths are not in the table, and can be blocked, too.
var otherPaths = []string{uiPrefix, pprofPrefix}

// coveredBy tells whether path begins with one of the prefixes. A slash at the end makes no difference.
func coveredBy(prefixes []string, path string) bool {
	for _, p := range prefixes {
		if strings.HasPrefix(strings.TrimSuffix(path, "/")+"/", p) {
			return true
		}
	}
	return false
}

// maxUnknownEndpoints bounds how many wrong entries are reported: each costs a search of all routes.
const maxUnknownEndpoints = 100

// block blocks the endpoints that http_config.block_endpoints names, and all others with the same data.
func (t *table) block(prefixes []string) error {
	var blocked []string
	for i := range t.rows {
		if r := &t.rows[i]; coveredBy(prefixes, r.path) {
			r.blocked = textBlocked
			blocked = append(blocked, r.path)
		}
	}
	for i := range t.rows {
		r := &t.rows[i]
		for _, path := range blocked {
			if r.blocked == "" && r.reaches(path) {
				r.blocked = textReaches(path)
			}
		}
	}
	for _, p := range prefixes {
		t.blockNames(p)
	}
	return CheckBlocked(prefixes)
}

// CheckBlocked refuses prefixes that match no endpoint of berth or Consul.
func CheckBlocked(prefixes []string) error {
	known := slices.Clone(otherPaths)
	for _, r := range endpoints() {
		known = append(known, r.path)
	}
	all := known
	for _, a := range absent() {
		all = append(all, a[0])
	}
	var errs []error
	for _, p := range prefixes {
		found, near, common := belowEndpoint(p), "", -1
		for _, path := range all {
			found = found || p != "" && coveredBy([]string{p}, path)
		}
		for _, path := range known {
			if n := commonPrefix(p, path); n > common {
				near, common = path, n
			}
		}
		if !found {
			errs = append(errs, fmt.Errorf("http_config.block_endpoints: %q is no endpoint and would block nothing, the nearest is %s", p, near))
		}
		if len(errs) == maxUnknownEndpoints {
			break
		}
	}
	return errors.Join(errs...)
}

// commonPrefix returns the length of the text with which both a and b begin.
func commonPrefix(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// absent lists the endpoints of Consul that berth does not have, with the feature that they belong to.
// They are answered with 404: clients then assume an old version of Consul.
func absent() [][2]string {
	const mesh, peers = "service mesh", "cluster peering"
	return [][2]string{
		{"/v1/agent/connect/authorize", mesh},
		{"/v1/agent/connect/ca/leaf/", mesh},
		{"/v1/agent/connect/ca/roots", mesh},
		{"/v1/catalog/connect/", mesh},
		{"/v1/catalog/gateway-services/", mesh},
		{"/v1/config", mesh},
		{"/v1/connect/ca/configuration", mesh},
		{"/v1/connect/ca/roots", mesh},
		{"/v1/connect/intentions", mesh},
		{"/v1/discovery-chain/", mesh},
		{"/v1/exported-services", peers},
		{"/v1/health/connect/", mesh},
		{"/v1/health/ingress/", mesh},
		{"/v1/imported-services", peers},
		{"/v1/internal/service-virtual-ip", mesh},
		{"/v1/internal/ui/services", "the pages of Consul's own web UI"},
		{"/v1/namespaces", "enterprise edition"},
		{"/v1/operator/area", "enterprise edition"},
		{"/v1/operator/license", "enterprise edition"},
		{"/v1/operator/segment", "enterprise edition"},
		{"/v1/operator/utilization", "enterprise edition"},
		{"/v1/partitions", "enterprise edition"},
		{"/v1/peering/", peers},
		{"/v1/peerings", peers},
	}
}
