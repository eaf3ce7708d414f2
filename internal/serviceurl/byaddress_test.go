package serviceurl

import (
	"testing"

	"berth"
)

func TestByAddress(t *testing.T) {
	address := func(a string) func(*berth.ServiceInstance) { return func(s *berth.ServiceInstance) { s.Address = a } }
	untagged := func(s *berth.ServiceInstance) { s.Tags = nil }
	alsoPublished := func(s *berth.ServiceInstance) {
		s.TaggedAddresses[berth.PublishedTag] = berth.ServiceAddress{Address: "10.0.0.1", Port: 81}
	}
	for name, c := range map[string]struct {
		instances []*entry
		want      string
	}{
		"random ports":       {[]*entry{published(2, 2, 32769), published(1, 1, 32768)}, "http://10.0.0.1:32768"},
		"the node's address": {[]*entry{with(at(2, "a", 80), address(""))}, "http://10.0.0.2"},
		"IPv6":               {[]*entry{with(at(1, "a", 81), address("fd00::7"))}, "http://[fd00::7]:81"},
		"one fails":          {[]*entry{checked(at(1, "a", 80), "c", berth.StatusCritical, ""), at(2, "b", 80)}, "http://10.0.0.2"},
		"a backup waits":     {[]*entry{withMeta(at(1, "a", 80), "dns_backup", "true"), at(2, "b", 80)}, "http://10.0.0.2"},
		"also published":     {[]*entry{with(internal(1, 1), alsoPublished)}, "http://10.0.0.1:81"},
		"only in a bridge":   {[]*entry{internal(1, 1)}, ""},
		"loopback":           {[]*entry{with(at(1, "a", 80), address("127.0.0.1"))}, ""},
		"a host name":        {[]*entry{with(at(1, "a", 80), address("nas.lan"))}, ""},
		"HTTPS":              {[]*entry{withTags(at(1, "a", 443), "https")}, ""},
		"not HTTP":           {[]*entry{withMeta(with(at(1, "a", 3000), untagged), "protocol", "mqtt")}, ""},
		"the gateway":        {[]*entry{with(at(1, "a", 80), named(GatewayService))}, ""},
		"no instance":        {nil, ""},
	} {
		in := input()
		in.Entries = c.instances
		if got := ByAddress(in); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
