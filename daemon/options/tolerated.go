package options

import (
	"strings"
	"time"
)

// tolerated are the keys whose range Consul does not check. Generated files have 0 or "" there for
// "unset", and -1 or a huge number for "no limit".
var tolerated = []string{
	"autopilot.min_quorum", "default_query_time", "max_query_time", "session_ttl_min",
	"dns_config.recursor_*", "gossip_?an.*", "http_config.max_header_bytes",
	"limits.*_per_client", "limits.*_handshake_timeout", "limits.request_limits.mode",
	"limits.rpc_max_burst", "limits.kv_max_value_size", "limits.txn_max_req_len",
	"raft_logstore.backend", "raft_snapshot_*", "raft_trailing_logs",
	"*reconnect_timeout*", "retry_interval*",
}

// minMaxStale is the shortest dns_config.max_stale that dnsproxy takes.
const minMaxStale = 5 * time.Second

// consulValues translates values that Consul starts with and berth's components would refuse.
func (l *loader) consulValues() {
	p := &l.Ports
	for _, port := range []*int{&p.HTTP, &p.HTTPS, &p.SerfWAN} {
		if *port <= 0 {
			*port = -1
		}
	}
	if p.DNS = max(p.DNS, -1); p.DNS == 0 && l.given.Has("ports.dns") {
		l.warn("ports.dns = 0 turns DNS off: remove it for the default ports")
		p.DNS = -1
	}
	z := &l.DNS.Zone
	if z.MaxStale != 0 && z.MaxStale < minMaxStale {
		l.warn("dns_config.max_stale = %v is raised to %v: replicas hear from the leader once a second",
			z.MaxStale, minMaxStale)
		z.MaxStale = minMaxStale
	}
	if strings.EqualFold(z.AltDomain, z.Domain) {
		z.AltDomain = ""
	}
	if l.UI.ContentPath == "" {
		l.UI.ContentPath = "ui"
	}
	if path := strings.Trim(l.UI.ContentPath, "/"); path != "" {
		l.UI.ContentPath = "/" + path + "/"
	}
}
