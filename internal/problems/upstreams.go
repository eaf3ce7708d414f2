package problems

// KindUpstreamsDown is found by an agent's DNS server.
var KindUpstreamsDown = declare("upstreams-down", row{severity: Critical,
	what: "Names outside the catalog do not resolve on $node",
	remedy: "Repair those DNS servers, or the route to them. If they have moved, correct `recursors` or the host's " +
		"resolver settings. The problem closes when one answers.",
	openWhile: "all [default upstreams](dns.md#forwarding) have failed a client and been silent for 10 s, or send queries back"})

// KindDomainLoop is found by an agent's DNS server.
var KindDomainLoop = declare("domain-loop", row{severity: Warning,
	what: "Names of your domain that no container has run into a forwarding loop on $node",
	remedy: "Give a public domain another server in `dns_config.upstreams`, or list a private one in " +
		"`dns_config.local_zones`. Then run `berth reload`.",
	openWhile: "all upstreams [forward a domain with proof back](../domain.md#prevent-a-loop), and a lookup has failed for that within 15 minutes"})
