package dnsmasq

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"berth/dnsproxy/wire"
)

// readsFiles matches the directives that would make the fuzzer read this machine's files.
var readsFiles = regexp.MustCompile(`conf-file|conf-dir|servers-file|resolv-file`)

func FuzzParse(f *testing.F) {
	for _, text := range []string{
		"server=/a/*b//10.0.0.1#53@eth0@10.0.0.2#5\nrev-server=fd00::/9,::1#8600\nlocal=/#/",
		"address=/a/#\naddress=/.b./::1 # c\ninterface=e*\nlisten-address=::1\nport=1",
		"host-record=a,b,10.0.0.1,::1,5\ncname=c,d,a,5\nexpand-hosts\ndomain=l,10.0.0.0/8,local",
		"txt-record=a,\"b\\\"\",c\nsrv-host=_a._b,c,1,2,3\nmx-host=a\nlocalmx\ndns-rr=a,9,01:2",
		"naptr-record=a,1,2,u,s,r,b\ncaa-record=a,0,i,v\nptr-record=a,b\ndomain=lan",
		"synth-domain=a,10.0.0.0/8,n*\ndynamic-host=a,0.0.0.1,eth0\ninterface-name=b,lo/4",
		"alias=10.0.0.1-10.0.0.9,10.1.0.0,255.255.0.0\nrebind-domain-ok=a\nstop-dns-rebind",
	} {
		f.Add(text, "n1.a")
	}
	f.Fuzz(func(t *testing.T, text, name string) {
		for raw := range strings.Lines(text) {
			if l, _ := parseLine(raw); readsFiles.MatchString(l.name) {
				return
			}
		}
		c, problems := parseText(testAgent, text)
		if (c == nil) == (len(problems) == 0) {
			t.Fatalf("configuration %v with problems %q", c, problems)
		}
		if c == nil {
			return
		}
		ip := netip.MustParseAddr("10.0.0.1")
		hosts := func(yield func(netip.Addr, []string) bool) { yield(ip, []string{name}) }
		for _, r := range c.Records(hosts, testHost) {
			packed, ok := wire.AppendName(nil, r.Target)
			if !ok || r.Target != "" && !strings.HasSuffix(string(r.Data), string(packed)) ||
				len(r.Data) > maxUint16 {
				t.Fatalf("record that cannot be served: %+v", r)
			}
		}
		if m := c.Domains.Match(name, TypeA); m.Length > len(name) ||
			m.Action == Forward && m.Group >= len(c.Groups) {
			t.Fatalf("match out of range: %+v", m)
		}
		c.Listen.Addrs(testHost)
		c.SynthAddress(name)
		c.SynthPointer(ip)
		c.Filter.Rebinds(name, c.Filter.Rewrite(ip))
	})
}
