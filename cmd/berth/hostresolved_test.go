//go:build linux

package main

import (
	_ "embed"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// vpn adds a link whose server alone knows git.DOMAIN.
func (b *hostBench) vpn(t *testing.T, link, net, server, domain string) {
	b.serve(t, server, "--host-record=git."+domain+","+net+".9", "--host-record=far.example,10.5.5.5")
	b.sh(strings.NewReplacer("LINK", link, "NET", net).Replace(`set -e
		ip link add LINK type veth peer name LINKp
		ip addr add NET.1/24 dev LINK; ip link set LINK up; ip link set LINKp up
		resolvectl domain LINK '~` + domain + `'; resolvectl dns LINK ` + server))
	t.Cleanup(func() { b.sh("ip link del " + link + " || true") })
}

// routingDomains asks berth directly, as containers do.
func (b *hostBench) routingDomains(t *testing.T) {
	const ask = "berth resolve -dns-addr=127.0.0.1:53 "
	b.vpn(t, "vpn0", "10.8.0", "10.8.0.53", "vpn.example")
	b.install(t, "")
	b.prints(t, ask+"git.vpn.example A", "10.8.0.9")
	b.prints(t, ask+"10.8.0.9", "git.vpn.example")

	b.vpn(t, "vpn1", "10.8.1", "127.0.2.2", "later.local")
	b.prints(t, ask+"git.later.local A", "10.8.1.9")
	if out := b.sh(ask + "far.example A || true"); strings.Contains(out, "10.5.5.5") {
		t.Errorf("a VPN was asked for a name outside its domains: %s", out)
	}
	b.sh("resolvectl domain vpn0 '~.'")
	b.prints(t, ask+"far.example A", "10.5.5.5")
	b.prints(t, ask+"www.corp.example A", "10.7.0.4")
	b.sh("ip link del vpn0")
	b.prints(t, ask+"wiki.corp.local A", "10.7.0.1")
}

// searchLast: www is both a service and a name in the link's search domain.
func (b *hostBench) searchLast(t *testing.T) {
	b.install(t, "--search last")
	for _, module := range []string{"resolve", "dns"} {
		b.write("/etc/nsswitch.conf", "hosts: files "+module+"\n")
		b.resolves(t, "www", "10.7.0.4")
		b.resolves(t, "web", "10.1.2.3")
	}
	b.sh("resolvectl domain ve0 corp.example new.example")
	b.host(t, 0, "doctor", "short.consul is now searched before new.example")
	b.sh("resolvectl domain ve0 corp.example")
	b.host(t, 0, "uninstall")
	b.install(t, "", "[warn] www (10.7.0.4) is now 10.1.2.4")
}

func (b *hostBench) dnssec(t *testing.T) {
	b.write("/etc/systemd/resolved.conf", "[Resolve]\nDNSSEC=yes\n")
	t.Cleanup(func() { b.sh("rm /etc/systemd/resolved.conf; systemctl restart systemd-resolved") })
	b.sh("systemctl restart systemd-resolved")
	before := strings.Fields(b.sh("resolvectl nta"))
	b.install(t, "")
	testutil.Equal(t, b.sh("resolvectl dnssec | head -1"), "Global: yes\n")
	b.resolves(t, "web.service.consul", "10.1.2.3")
	b.resolves(t, "example.com.", "") // the mock does not sign
	after := strings.Fields(b.sh("resolvectl nta"))
	for _, anchor := range before {
		if !slices.Contains(after, anchor) {
			t.Errorf("the negative trust anchor %s is lost", anchor)
		}
	}
}

// releaseRecord is what the release fca5729 wrote on this bench.
//
//go:embed testdata/host/resolved-fca5729.json
var releaseRecord string

func (b *hostBench) installedByRelease(t *testing.T) {
	const dropIn = "/etc/systemd/resolved.conf.d/berth.conf"
	var record struct {
		Changes []struct{ After struct{ Data []byte } }
	}
	testutil.NoError(t, json.Unmarshal([]byte(releaseRecord), &record))
	b.write("/var/lib/berth/host-dns.json", releaseRecord)
	b.write(dropIn, string(record.Changes[0].After.Data))
	testutil.NoError(t, os.Symlink("/run/systemd/resolve/resolv.conf", "/var/lib/berth/host-upstreams.conf"))
	b.sh("berth reload && systemctl restart systemd-resolved")
	b.host(t, 0, "doctor", "[warn] an earlier release set DNSSEC=no")
	b.install(t, "", "-DNSSEC=no", "Installed")
	testutil.Equal(t, strings.Contains(b.sh("berth host doctor"), "DNSSEC"), false)
}

// severalLinks: two links share a domain, and a global server has a domain of its own.
func (b *hostBench) severalLinks(t *testing.T) {
	const ask = "berth resolve -dns-addr=127.0.0.1:53 "
	b.serve(t, "10.99.0.54", "--host-record=git.vpn.example,10.8.3.9")
	b.write("/etc/systemd/resolved.conf", "[Resolve]\nDNS=10.99.0.54\nDomains=~vpn.example\n")
	t.Cleanup(func() { b.sh("rm /etc/systemd/resolved.conf; systemctl restart systemd-resolved") })
	b.sh("systemctl restart systemd-resolved")
	b.vpn(t, "vpn2", "10.8.2", "10.8.2.53", "corp.example")
	b.install(t, "")
	for name, want := range map[string]string{
		"git.corp.example": "10.8.2.9", "www.corp.example": "10.7.0.4", "no.corp.example": "not exist",
		"git.vpn.example": "10.8.3.9", "metadata.google.internal": "169.254.7.7", "nas": "10.7.0.3",
	} {
		b.prints(t, ask+name+" A", want)
	}
}
