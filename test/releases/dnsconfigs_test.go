//go:build releases

package releases

// dnsConfig is a configuration in which sources of DNS compete. $DIR stands for the agent's directory.
type dnsConfig struct {
	name      string
	documents []string
	files     map[string]string
	alone     bool              // the agent joins no server, and so has no catalog
	want      map[string]string // a part of the response, by "NAME TYPE" or "NAME TYPE from CLIENT"
}

const (
	resolvConf    = "nameserver 127.0.53.1\nsearch corp.example\n"
	useResolvConf = "dns_config: {resolv_conf: $DIR/resolv.conf}"
	noResolvConf  = `dns_config: {resolv_conf: ""}`
	useDnsmasq    = "dnsmasq_conf: [$DIR/dnsmasq.conf]"
	hostsFile     = "10.7.0.2 filehost\n10.7.0.3 web.shop.project.consul\n"
)

const staticRecords = `
dns_config:
  static:
    ttl: 41s
    hosts:
      static.lan: [10.7.0.1, "fd00::7"]
      printer: [10.7.0.4]
      printer.lan: [10.1.1.3]
      "*.wild.lan": [10.7.0.5]
      own.wild.lan: [10.7.0.6]
      static.added.example: [10.7.0.7]
      my-app.service.consul: [10.7.0.8]
      my-app.service.consul.corp.example: [10.7.0.9]
      a.parent-none.example: [10.7.0.10]
      a.unknown.node.consul: [10.7.0.11]
    addresses: {tree.lan: [10.7.1.1], blocked.example: [], six.service.consul: [10.7.1.2]}
    cnames:
      alias.lan: web.service.consul
      alias-out.lan: www.example.net
      alias-none.lan: none.example.net
      alias-fails.lan: fails.example.net
      alias-host.lan: shop.lan
      alias-far.lan: web.service.dc2.consul
      alias-away.lan: away.service.consul
      alias-offer.lan: pending-none.proven.example
      alias-query.lan: q1.query.consul
      alias-cdn.lan: a-cname.example.net
      chain.lan: alias.lan
      circle.lan: circle.lan
    txt: {text.lan: [a], text-none.lan: [b], text.tree.lan: [c], text.closed.lan: [d], warned.service.consul: [e]}
    ptr: {10.1.0.4: pointer.lan}
    srv: [{name: _ldap._tcp.lan, target: static.lan, port: 389}]
    hosts_files: [$DIR/hosts]
    expand_hosts: lan
`

const domainRules = `
alt_domain: alt.test
dns_config:
  upstreams:
    - {domain: routed.lan, servers: [127.0.53.2]}
    - {domain: routed.example, servers: [127.0.53.2]}
    - {domain: open.routed.example, servers: ["#"]}
    - {domain: equal.example, servers: [127.0.53.2]}
    - {domain: own.shorter.example, servers: [127.0.53.2]}
    - {domain: routed.consul, servers: [127.0.53.2]}
    - {domain: backed.service.consul, servers: [127.0.53.2]}
    - {domain: routed.added.example, servers: [127.0.53.2]}
    - {domain: routed.proven.example, servers: [127.0.53.2]}
    - {domain: routed.onion, servers: [127.0.53.2]}
    - {domain: test, servers: [127.0.53.3]}
    - {domain: node.consul.corp.example, servers: [127.0.53.3]}
    - {domain: 1.1.10.in-addr.arpa, servers: [127.0.53.3]}
    - {domain: 168.192.in-addr.arpa, servers: [127.0.53.3]}
  local_zones: [closed.lan, closed.routed.example, closed.consul, closed.added.example, closed.proven.example,
    closed.labels.example, 0.1.10.in-addr.arpa]
`

const dnsmasqRules = `
no-hosts
addn-hosts=$DIR/dnsmasq.hosts
local-ttl=42
server=/consul/127.0.53.5#8600
server=/server.example/127.0.53.4
server=/standard.server.example/#
server=/equal.example/127.0.53.4
server=/longer.routed.example/127.0.53.4
server=/shorter.example/127.0.53.4
server=/dc9.consul/127.0.53.4
server=/onion/127.0.53.4
rev-server=172.16.0.0/16,127.0.53.4
local=/local.example/
local=/*suffix.example/
address=/masq.lan/10.8.0.2
address=/masq.consul/10.8.0.3
address=/masq.proven.example/10.8.0.4
address=/masq.labels.example/10.8.0.4
address=/six.service.consul/10.8.0.5
address=/six.service.consul.corp.example/10.8.0.6
address=/tree.lan/10.8.0.7
address=/null.example/#
address=/denied.example/
host-record=record.lan,10.8.0.1,fd00::8
host-record=record,10.8.0.8
host-record=static.lan,10.8.0.9
host-record=n6.node.consul,10.1.0.2
cname=masqalias.lan,record.lan
txt-record=masqtext.lan,text
txt-record=static.lan,text
mx-host=mail.lan,record.lan,10
srv-host=_sip._udp.lan,record.lan,5060
synth-domain=synth.lan,10.8.1.0/24,ip-
`

func withDnsmasq(lines string) map[string]string {
	return map[string]string{
		"dnsmasq.conf": dnsmasqRules + lines, "dnsmasq.hosts": "10.8.0.10 masqhost masqhost.lan\n",
		"resolv.conf": resolvConf, "hosts": hostsFile,
	}
}

var ownFiles = map[string]string{"resolv.conf": resolvConf, "hosts": hostsFile}

var dnsConfigs = []dnsConfig{
	{
		name: "defaults", documents: []string{useResolvConf}, files: ownFiles,
		want: map[string]string{
			"web.service.consul A":                      "A 10.1.0.2",
			"web.service.consul A from public":          "REFUSED",
			"web A":                                     "A 10.0.0.1",
			"web.service.consul.short.consul A":         "A 10.0.0.1",
			"shop-web-1.container.consul A":             "A 10.0.0.1",
			"web.shop.project.consul A":                 "A 10.0.0.1",
			"q1.query.consul A":                         "47 IN A 10.0.0.1",
			"web.service.dc2.consul A":                  "A 10.2.0.1",
			"away.service.consul A":                     "A 10.2.0.2",
			"only-far.lan A":                            "A 10.2.0.3",
			"large.service.consul A":                    " tc ",
			"large.service.consul A from TCP":           "A 10.64.0.70",
			"1.0.0.10.in-addr.arpa PTR":                 "n1.node.dc1.consul",
			"a.localhost A":                             "A 127.0.0.1",
			"www.example.net A":                         "A 198.18.0.1",
			"unknown A from systemd-resolved":           "NXDOMAIN",
			"web.service.consul.corp.example A":         "NXDOMAIN",
			"web.service.consul.example.net A":          "A 198.18.0.1",
			"web.service.consul.example.net A from LAN": "NXDOMAIN",
			"a.apps.lan A":                              "A 10.1.1.1",
			"gone.lan A":                                "A 198.18.0.1",
			"gone.added.example A":                      "answer []",
			"shop.added.example MX":                     "upstream1",
			"to--shop.added.example A":                  "A 10.1.1.1",
			"claimed-public.proven.example A":           "A 10.3.",
			"routed-public.proven.example A":            "A 10.3.",
			"path-public.proven.example A":              "A 198.18.0.1",
			"path-public.labels.example A":              "A 10.3.",
			"any.wildcard-none.proven.example A":        "A 10.3.",
			"pending-public.proven.example A":           "A 198.18.0.1",
			"pending-none.proven.example A":             "A 10.3.",
			"pending-fails.proven.example A":            "A 10.3.",
			"leftalone-fails.proven.example A":          "SERVFAIL",
		},
	},
	{
		name: "rules", files: ownFiles,
		documents: []string{useResolvConf, staticRecords, domainRules, `
consul: {reverse_names: fallback}
dns_config: {node_ttl: 43s, service_ttl: {"*": 44s, "web": 45s}, neg_ttl: 46s, node_meta_txt: true, zones: [dc1.consul]}`},
		want: map[string]string{
			"static.lan A":              "41 IN A 10.7.0.1",
			"filehost.lan A":            "A 10.7.0.2",
			"a.tree.lan A":              "A 10.7.1.1",
			"chain.lan A":               "45 IN A 10.0.0.1",
			"web.service.alt.test A":    "A 10.0.0.1",
			"a.routed.consul A":         "A 198.18.0.2",
			"a.routed.lan A":            "A 10.1.1.1",
			"b.routed.lan A":            "A 198.18.0.2",
			"b.closed.lan A":            "NXDOMAIN",
			"1.0.0.10.in-addr.arpa PTR": "upstream1",
		},
	},
	{
		name: "dnsmasq", documents: []string{useDnsmasq, useResolvConf, staticRecords, domainRules},
		files: withDnsmasq("resolv-file=$DIR/resolv.conf\ndomain-needed\nfilter-rr=HTTPS\nbogus-nxdomain=198.18.0.3\n"),
		want: map[string]string{
			"record.lan A":              "42 IN A 10.8.0.1",
			"static.lan A":              "A 10.7.0.1",
			"b.masq.lan A":              "A 10.8.0.2",
			"a.masq.consul A":           "A 10.8.0.3",
			"a.equal.example A":         "A 198.18.0.2",
			"a.longer.routed.example A": "A 198.18.0.4",
			"a.own.shorter.example A":   "A 198.18.0.2",
			"unknown A":                 "NXDOMAIN",
			"www.example.net HTTPS":     "answer []",
		},
	},
	{
		name: "catch-all", documents: []string{useDnsmasq, noResolvConf},
		files: withDnsmasq("no-resolv\naddress=/#/10.8.0.99\nserver=//127.0.53.5\nfilter-AAAA\nbogus-priv\n"),
		want: map[string]string{
			"www.example.net A":  "A 10.8.0.99",
			"www.example.net MX": "REFUSED",
			"web A":              "A 10.0.0.1",
		},
	},
	{
		name: "strict", documents: []string{`
recursors: [127.0.53.5]
dns_config: {domain_needed: true, bogus_priv: true, empty_service: nodata, short_names: false, filter_aaaa: true,
  only_passing: true, stop_rebind: private, local_zones: [local, lan, consul], a_record_limit: 8, udp_answer_limit: 6,
  truncate: always, upstreams: [{domain: proven.example, servers: [127.0.53.2]}]}`},
		want: map[string]string{
			"web A":                   "NXDOMAIN",
			"warned.service.consul A": "NOERROR",
			"www.example.net A":       "A 198.18.0.5",
			"www.example.net AAAA":    "answer []",
		},
	},
	{
		name: "open", documents: []string{`
recursors: [127.0.53.5]
consul: {reverse_names: fallback}
dns_config: {domain_needed: false, bogus_priv: false, empty_service: last_known, forward_any: true, stop_rebind: "off",
  truncate: never, short_names_exclude: [www, shop], allow_from: [0.0.0.0/0]}`},
		want: map[string]string{
			"www.example.net ANY":              "any5",
			"rebind.example.net A":             "A 127.0.9.5",
			"web.service.consul A from public": "A 10.0.0.1",
		},
	},
	{
		name: "no-upstream", documents: []string{noResolvConf},
		want: map[string]string{"www.example.net A": "SERVFAIL", "pending-public.proven.example A": "A 10.3."},
	},
	{
		name: "no-catalog", documents: []string{useResolvConf, staticRecords}, files: ownFiles, alone: true,
		want: map[string]string{"web.service.consul A": "SERVFAIL", "shop.lan A": "A 198.18.0.1"},
	},
}
