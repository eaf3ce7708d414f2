package problems

import "time"

// Firewall is the problem of a host whose firewall blocks its own containers. Only `berth doctor` on that host finds it.
func Firewall(datacenter, node, why, remedy string, noDNS bool, now time.Time) Problem {
	severity, what := Warning, " cannot reach services on that host"
	if noDNS {
		severity, what = Critical, " have no DNS"
	}
	return Problem{
		ID: newID(KindFirewall, node), Kind: KindFirewall, Severity: severity, Datacenter: datacenter, Node: node,
		What: "Containers on " + node + what, Why: why, Remedy: "On that host, " + remedy, Since: now,
	}
}
