package labels

import (
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/domains"
	"berth/internal/testkit/testutil"
)

func TestHosts_WildcardDirectlyBelowADomain(t *testing.T) {
	testutil.Equal(t, testReader(t, nil).opts.AllowHosts, domains.Shared)
	f := testReader(t, func(o *Options) { o.AllowHosts = []string{"home.example.com", "home.arpa"} })
	f.host.Domains = []domains.Domain{{Name: "example.org"}, {Name: "lan"}, {Name: "internal"}}
	for name, allowed := range map[string]bool{
		"*.home.example.com": true, "*.example.org": true, "a.example.org": true, "*.lan": true, "a.home.arpa": true,
		"*.example.com": false, "example.org": false, "badexample.org": false, "*.home.arpa": false, "*.internal": false,
	} {
		r := f.read(parse(t, "publish 80>80\nlabel SERVICE_HOSTS="+name))
		if got := strings.HasPrefix(r.Instances[0].Definition.Meta[berth.MetaNames], name+". "); got != allowed {
			t.Errorf("%s: allowed is %v; %q", name, got, r.Dropped)
		}
	}
}

func TestProxied_WithOtherSettings(t *testing.T) {
	f := testReader(t, func(o *Options) { o.Explicit = true })
	f.host.Domains = []domains.Domain{{Name: "example.com", ProxyLabels: true}}
	const named = "publish 81>8080\nlabel SERVICE_NAME=wiki"
	for settings, want := range map[string]string{ // the names with their checks, and any complaint
		"label caddy_1=a.lan example.com":      "wiki.example.com",
		"publish 127.0.0.1:81>8080":            "wiki.example.com",
		"label SERVICE_CHECK_HTTP=/up":         "wiki.example.com http://172.18.0.2:8080/up",
		"label SERVICE_8080_CHECK_HTTP=/up":    "wiki.example.com http://172.18.0.2:8080/up",
		named:                                  "wiki.example.com host:c:8080",
		"label SERVICE_IGNORE=true":            "",
		"label com.docker.compose.oneoff=True": "",
		"label caddy={{.X}}.example.com":       "label caddy: {}.example.com: not a host name such as shop.example.lan or *.shop.lan",
		named + "\nlabel SERVICE_HOSTS=wiki.example.com": "label caddy: wiki.example.com: SERVICE_HOSTS has this name too; " +
			"remove it there, so that it follows the proxy's health",
	} {
		r := f.read(parse(t, "network web 172.18.0.2\nexpose 8080\nlabel caddy=wiki.example.com\n"+settings))
		var got []string
		for _, in := range r.Proxied {
			got = append(got, in.Definition.Name)
			for _, c := range in.Definition.Checks {
				got = append(got, c.HTTP+c.AliasService)
			}
		}
		if got := strings.Join(slices.Concat(got, r.Dropped, r.Hints), " "); got != want {
			t.Errorf("%s:\n got %s\nwant %s", settings, got, want)
		}
	}
}

func TestProxied_SaysWhyThereIsNoName(t *testing.T) {
	f := testReader(t, func(o *Options) { o.Explicit = true })
	f.host.Domains = []domains.Domain{{Name: "example.com", ProxyLabels: true}}
	for rule, want := range map[string]string{"Host(`a.exmaple.com`)": `"a.exmaple.com" in its proxy labels`, "Host(a.example.com)": "invalid"} {
		r := f.read(parse(t, "label traefik.http.routers.a.rule="+rule))
		if !strings.Contains(r.Detail, want) || len(r.Hints) > 0 {
			t.Errorf("%s: %q, %q", rule, r.Detail, r.Hints)
		}
	}
}
