package serviceurl

import (
	"strings"
	"testing"

	"berth"
)

func TestURLs_Caveats(t *testing.T) {
	untagged := func(port int) *entry {
		return with(at(1, "a", port), func(s *berth.ServiceInstance) { s.Tags = nil })
	}
	withCheck := func(port int, kind, url string) *entry {
		e := untagged(port)
		e.Checks = []*berth.Check{{ServiceID: "a", Type: kind, Status: berth.StatusPassing, Output: "HTTP GET " + url + ": 200 OK"}}
		return e
	}
	for name, c := range map[string]struct {
		instance *entry
		want     string
	}{
		"a usual port":              {untagged(8080), ""},
		"no web URL":                {untagged(5432), ""},
		"HTTPS in the catalog":      {untagged(443), "certificate"},
		"HTTPS with a host name":    {withNames(untagged(443), "w.example.com."), ""},
		"the gateway":               {with(untagged(80), named(GatewayService)), "its own domain"},
		"a check of the port":       {withCheck(9000, "http", "http://10.0.0.1:9000"), ""},
		"a check in the container":  {withCheck(9000, "http", "http://[fd00::2]:81/up"), ""},
		"a check of another port":   {withCheck(5432, "http", "http://10.0.0.1:8008/up"), "may not speak HTTP."},
		"the same with a tag":       {withTags(withCheck(9000, "http", "http://10.0.0.1:8008/up"), "http"), ""},
		"TLS on a port for HTTP":    {withCheck(8080, "http", "https://10.0.0.1:8080/up"), "may not speak HTTP."},
		"gRPC on a port for HTTP":   {withCheck(8080, "grpc", ""), "may not speak HTTP."},
		"another declared protocol": {withMeta(untagged(3000), "protocol", "mqtt"), "may not speak HTTP."},
	} {
		in := input()
		in.Entries = []*entry{c.instance}
		if got := URLs(in)[0].Caveat; !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
