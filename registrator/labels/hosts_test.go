package labels

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"berth"
)

// The names of an instance in DNS, and what the report says about those that are not taken.
func TestHosts(t *testing.T) {
	for _, c := range []struct {
		text, want, dropped string
		change              func(*Options)
	}{
		{text: "name shop_web_1\nlabel com.docker.compose.service=web\nlabel com.docker.compose.project=shop", want: "shop-web-1.container web.shop.project"},
		{text: "label SERVICE_80_HOSTS=Shop.example.lan., *.shop.lan", want: "shop.example.lan. *.shop.lan. c.container"},
		{text: "label SERVICE_81_HOSTS=shop.lan", want: "c.container", dropped: "did you mean SERVICE_80_HOSTS?"},
		{text: "label SERVICE_HOSTS=_http._tcp.shop.lan", want: "c.container", dropped: "not a host name"},
		{text: "env SERVICE_HOSTS=shop.lan", want: "shop.lan. c.container"},
		{text: "env SERVICE_HOSTS=10.0.0.1:80 10.0.0.2:80", want: "c.container"}, // of another program
		{text: "label SERVICE_HOSTS=google.com,shop.lan", want: "shop.lan. c.container", dropped: "google.com: not below a domain that registrator.allow_hosts allows"},
		{text: "label SERVICE_HOSTS=*.lan", want: "c.container", dropped: "*.lan: not below"},
		{text: "label SERVICE_HOSTS=metadata.google.internal", want: "c.container", dropped: "Google's cloud"},
		{text: "label SERVICE_HOSTS=*.google.internal", want: "c.container", dropped: "Google's cloud"},
		{text: "label SERVICE_HOSTS=a b.lan", want: "c.container", dropped: "a b.lan: not a host name"},
		{text: "label SERVICE_HOSTS=shop=x.lan", want: "c.container", dropped: "not a host name"},
		{text: "label SERVICE_HOSTS=shop.example.com", want: "shop.example.com. c.container", change: func(o *Options) { o.AllowHosts = []string{"Example.com."} }},
		{text: "label SERVICE_HOSTS=" + strings.Repeat(strings.Repeat("x", 60)+".lan,", 5) + strings.Repeat("y", 60) + "." + strings.Repeat("y", 60) + "." +
			strings.Repeat("y", 60) + ".lan," + strings.Repeat(strings.Repeat("z", 60)+".", 4) + "lan," + strings.Repeat(strings.Repeat("w", 60)+".", 3) + "lan",
			want:    strings.Repeat("x", 60) + ".lan. " + strings.Repeat(strings.Repeat("y", 60)+".", 3) + "lan. " + strings.Repeat("z", 60) + "." + strings.Repeat("z", 60) + "." + strings.Repeat("z", 60) + "." + strings.Repeat("z", 60) + ".lan.",
			dropped: "has no room"},
		{text: "label traefik.http.routers.x.rule=Host(`a.lan`) || Host(`b.lan`, `c.example.com`) && !Host(`d.lan`) && PathPrefix(`/e.lan`)", want: "c.container"},
		{text: "label traefik.http.routers.x.rule=Host(`a.lan`) || Host(`b.lan`, `c.example.com`) && !Host(`d.lan`) && PathPrefix(`/e.lan`)",
			want: "a.lan.=traefik b.lan.=traefik c.container", dropped: "c.example.com: not below", change: func(o *Options) { o.TraefikService = "traefik" }},
		{text: "label traefik.tcp.routers.x.rule=HostSNI(`*`)", want: "c.container", change: func(o *Options) { o.TraefikService = "traefik" }},
	} {
		r := testReader(t, c.change).read(parse(t, "publish 32768>80/tcp\n"+c.text))
		if got := r.Instances[0].Definition.Meta[berth.MetaNames]; got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.text, got, c.want)
		}
		if got := strings.Join(r.Dropped, "\n"); (got == "") != (c.dropped == "") || !strings.Contains(got, c.dropped) {
			t.Errorf("%s: the report says %q, want %q", c.text, got, c.dropped)
		}
	}
}

// Without a port in the label, the names lead to the lowest port only.
func TestHosts_SeveralPorts(t *testing.T) {
	r := testReader(t, nil).read(parse(t, "publish 32768>80/tcp\npublish 32769>443/tcp\npublish 32770>8080/tcp\nlabel SERVICE_HOSTS=shop.lan\nlabel SERVICE_8080_HOSTS=admin.lan"))
	for i, want := range []string{"shop.lan. c.container", "c.container", "admin.lan. c.container"} {
		if got := r.Instances[i].Definition.Meta[berth.MetaNames]; got != want {
			t.Errorf("instance %d has the names %s, want %s", i, got, want)
		}
	}
}

// An instance has an address for each network of its container, unless the user chose how clients reach it.
func TestWays(t *testing.T) {
	networks := []Network{{Name: "back", ID: "bbbbbbbbbbbbbbbb", IPv4: netip.MustParseAddr("172.19.0.2")},
		{Name: "front", ID: "ffffffffffffffff", IPv4: netip.MustParseAddr("172.18.0.2")}}
	for _, c := range []struct{ text, want string }{
		{"publish 32768>80/tcp", "network-bbbbbbbbbbbb 172.19.0.2:80, network-ffffffffffff 172.18.0.2:80"},
		{"publish 80>80/tcp\nwant 80>80/tcp", "network-bbbbbbbbbbbb 172.19.0.2:80, network-ffffffffffff 172.18.0.2:80"},
		{"publish 8080>80/tcp\nwant 8080>80/tcp", ""},
		{"publish 32768>80/tcp\nlabel SERVICE_IP=10.9.9.9", ""},
		{"publish 32768>80/tcp\nlabel SERVICE_PORT=81", ""},
		{"publish 80>80/tcp\nwant 80>80/tcp\nnet host", ""},
		{"expose 80/tcp\nlabel SERVICE_ADDRESS_MODE=internal", "network-bbbbbbbbbbbb 172.19.0.2:80, network-ffffffffffff 172.18.0.2:80"},
		{"publish 8080>80/tcp\nwant 8080>80/tcp\nlabel SERVICE_ADDRESS_MODE=internal",
			"network-bbbbbbbbbbbb 172.19.0.2:80, network-ffffffffffff 172.18.0.2:80, published 192.0.2.1:8080"},
	} {
		container := parse(t, c.text)
		container.Networks = networks
		tagged := testReader(t, nil).read(container).Instances[0].Definition.TaggedAddresses
		var got []string
		for _, k := range slices.Sorted(maps.Keys(tagged)) {
			got = append(got, k+" "+hostPort(tagged[k].Address, tagged[k].Port))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.text, strings.Join(got, ", "), c.want)
		}
	}
}

func TestHosts_AdvisesNoPublicSuffix(t *testing.T) {
	for name, want := range map[string]string{
		"shop.co.uk": "shop.co.uk", "www.shop.co.uk": "shop.co.uk", "me.duckdns.org": "me.duckdns.org",
		"*.duckdns.org": "", "a.compute.amazonaws.com": "", "example.com": "", "*.home.arpa": "home.arpa",
	} {
		r := testReader(t, nil).read(parse(t, "publish 80>80\nlabel SERVICE_HOSTS="+name))
		_, advice, _ := strings.Cut(strings.Join(r.Dropped, " "), "`berth domain add ")
		if got, _, _ := strings.Cut(advice, "`"); got != want {
			t.Errorf("%s: %q", name, r.Dropped)
		}
	}
}
