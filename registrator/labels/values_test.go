package labels

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestUnquoteValue(t *testing.T) {
	for value, want := range map[string]string{
		`"a,b"`: "a,b", `'a'`: "a", `"a", "b"`: "a,b", `""`: "", `"`: `"`, `"a'`: `"a'`,
		`'{"a":"b"}'`: `{"a":"b"}`, `"{\"a\":1}"`: `{"a":1}`, `"a" -f "b"`: `"a" -f "b"`,
		`Host("a","b","c")`: `Host("a","b","c")`,
	} {
		testutil.Equal(t, unquoteValue("tags", value), want)
	}
}

// httpCheck returns the URL that CHECK_HTTP=value gives, or else the hints.
func httpCheck(t testing.TB, f *fixture, value string) (url, hints string) {
	c := parse(t, "publish 1000>80/tcp\npublish 1001>81/tcp\nnetwork bridge 172.17.0.2")
	c.Labels["SERVICE_80_CHECK_HTTP"] = value
	r := f.read(c)
	if checks := r.Instances[0].Definition.Checks; len(checks) > 0 {
		return checks[0].HTTP, ""
	}
	return "", strings.Join(r.Hints, "\n")
}

func TestCheckURL(t *testing.T) {
	f := testReader(t, nil)
	for value, want := range map[string]string{
		"health":                             "http://192.0.2.1:1000/health",
		"/go?to=http://x":                    "http://192.0.2.1:1000/go?to=http://x",
		`"HTTP://localhost/h?a=1"`:           "http://192.0.2.1:1000/h?a=1",
		"https://127.0.0.1:81":               "https://192.0.2.1:1001/",
		"http://localhost:1000/h":            "http://192.0.2.1:1000/h",
		"c:81/h":                             "http://192.0.2.1:1001/h",
		":9000/h":                            "http://172.17.0.2:9000/h",
		"http://$SERVICE_IP:$SERVICE_PORT/h": "http://192.0.2.1:1000/h",
	} {
		got, hints := httpCheck(t, f, value)
		testutil.Equal(t, got+hints, want)
	}
	for value, want := range map[string]string{
		"http://other.test/h": "give only the path", "http://192.0.2.1:22/": "give only the path",
		"ftp://c/h": "http or https", "http://c:99999/": "want a port", "http://u:p@c/": "credentials",
	} {
		if got, hints := httpCheck(t, f, value); !strings.Contains(hints, want) {
			t.Errorf("%s: check %q, hints %q, want %q", value, got, hints, want)
		}
	}
	f.host.IPv4 = netip.Addr{}
	got, _ := httpCheck(t, f, "http://$SERVICE_IP:$SERVICE_PORT/h")
	testutil.Equal(t, got, "http://[2001:db8::1]:1000/h")
}

// Whatever the value and its quotes, a check goes to the container.
func FuzzCheckURL(f *testing.F) {
	for _, seed := range []string{"/h", `"http://localhost:81/h"`, "[::1]:80?x", "'//other/'"} {
		f.Add(seed)
	}
	reader := testReader(f, nil)
	f.Fuzz(func(t *testing.T, value string) {
		got, _ := httpCheck(t, reader, value)
		u, err := url.Parse(got)
		if got != "" && err == nil && u.Hostname() != "172.17.0.2" &&
			u.Host != "192.0.2.1:1000" && u.Host != "192.0.2.1:1001" {
			t.Errorf("%q is checked at %s", value, got)
		}
	})
}

func TestUnknownCheckKey_IsAHint(t *testing.T) {
	c := parse(t, "publish 1000>80/tcp\nlabel SERVICE_CHECK_COLOUR=/h\nlabel SERVICE_CHECK_2_TCP=true")
	testutil.Equal(t, testReader(t, nil).read(c).Hints,
		[]string{"label SERVICE_CHECK_COLOUR: checks have no such key, see docs/reference/labels.md"})
}

func TestLimits_PortWithLostNameIsRefused(t *testing.T) {
	c := parse(t, "publish 1000>9000/tcp\nlabel SERVICE_9000_NAME=last")
	for i := range maxKeys {
		c.Labels[fmt.Sprintf("SERVICE_%d_IGNORE", 1000+i)] = "true"
	}
	testutil.Equal(t, testReader(t, nil).read(c).Reason, reasonTooMuch)
}

func TestTraefik_ProviderReferences(t *testing.T) {
	for _, tc := range [][3]string{
		{"http.routers.r.middlewares", "a@docker, b@file,c@swarm", "a@consulcatalog, b@file,c@consulcatalog"},
		{"tcp.routers.r.service", "s@docker", "s@consulcatalog"},
		{"http.middlewares.m.chain.middlewares", "a@docker", "a@consulcatalog"},
		{"http.middlewares.m.headers.customRequestHeaders.From", "me@docker", "me@docker"},
	} {
		b := &builder{locator: locator{keys: readSettings(&Container{}, false, nil)}}
		labels := map[string]string{traefikPrefix + tc[0]: tc[1]}
		b.useCatalogProvider(labels)
		testutil.Equal(t, labels[traefikPrefix+tc[0]], tc[2])
	}
}
