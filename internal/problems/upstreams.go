package problems

// KindUpstreamsDown is found by an agent's DNS server.
var KindUpstreamsDown = declare("upstreams-down", row{severity: Critical,
	what: "Names outside the catalog do not resolve on $node",
	remedy: "Repair those DNS servers, or the route to them. If they have moved, correct `recursors` or the host's " +
		"resolver settings. The problem closes when one answers.",
	openWhile: "all [default upstreams](dns.md#forwarding) have failed a client and been silent for 10 s, or send queries back"})
