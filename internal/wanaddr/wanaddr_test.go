package wanaddr

import (
	"encoding/json"
	"fmt"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

const lan, wan, lan6, wan6 = "10.0.0.1", "192.0.2.1", "fd00::1", "2001:db8::1"

func TestNode(t *testing.T) {
	for _, c := range []struct {
		tags map[string]string
		want addresses
	}{
		{nil, addresses{main: lan}},
		{map[string]string{"wan": lan, "wan_ipv4": lan, "lan_ipv6": lan6}, addresses{lan, "", lan6}},
		{map[string]string{"wan": wan, "wan_ipv4": lan, "lan_ipv4": lan}, addresses{wan, wan, ""}},
		{map[string]string{"wan": wan, "lan_ipv6": lan6}, addresses{wan, wan, ""}},
		{map[string]string{"wan": wan, "lan_ipv6": wan6}, addresses{wan, wan, wan6}},
		{map[string]string{"wan": wan, "wan_ipv6": wan6}, addresses{wan6, wan, wan6}},
		{map[string]string{"wan": wan6, "lan_ipv4": lan}, addresses{wan6, "", wan6}},
		{map[string]string{"wan": "site.example", "lan_ipv4": lan}, addresses{main: "site.example"}},
	} {
		n := &berth.Node{Address: lan, TaggedAddresses: c.tags}
		got := DNS.Node(n)
		testutil.Equal(t, fmt.Sprint(addresses{got.Address, got.TaggedAddresses["lan_ipv4"], got.TaggedAddresses["lan_ipv6"]}), fmt.Sprint(c.want))
		testutil.Equal(t, API.Node(n), &berth.Node{Address: c.want.main, TaggedAddresses: c.tags})
	}
}

func TestEntry(t *testing.T) {
	type tags = map[string]berth.ServiceAddress
	node := &berth.Node{Address: lan, TaggedAddresses: map[string]string{"wan": wan, "wan_ipv6": wan6, "lan_ipv6": lan6}}
	for name, c := range map[string]struct {
		address, source string
		tags            tags
		api, srv        string
	}{
		"no address": {api: ":80", srv: wan6 + ":80"},
		"by hand":    {address: lan, api: lan + ":80", srv: lan + ":80"},
		"tagged": {address: lan, tags: tags{"wan": {Address: "192.0.2.9", Port: 81}, "wan_ipv4": {Address: lan}},
			api: "192.0.2.9:81", srv: "192.0.2.9:81"},
		"published":         {address: lan, source: "docker", tags: tags{"wan_ipv4": {Address: lan}}, api: wan + ":80", srv: wan + ":80"},
		"published on IPv6": {address: lan6, source: "docker", api: wan6 + ":80", srv: wan6 + ":80"},
		"macvlan":           {address: "10.0.0.9", source: "docker", api: "10.0.0.9:80", srv: "10.0.0.9:80"},
		"internal": {address: "172.18.0.2", source: "docker", tags: tags{berth.PublishedTag: {Address: lan, Port: 81}},
			api: "172.18.0.2:80", srv: wan + ":81"},
	} {
		t.Run(name, func(t *testing.T) {
			e := &berth.HealthEntry{Node: node, Service: &berth.ServiceInstance{
				Address: c.address, Port: 80, TaggedAddresses: c.tags, Meta: map[string]string{berth.MetaSource: c.source}}}
			before, _ := json.Marshal(e)
			api, way := API.Entry(e).Service, berth.Asker{}.Way(DNS.Entry(e).Service, true)
			testutil.Equal(t, fmt.Sprint(api.Address, ":", api.Port), c.api)
			testutil.Equal(t, api.TaggedAddresses, c.tags)
			testutil.Equal(t, fmt.Sprint(way.Address, ":", way.Port), c.srv)
			after, _ := json.Marshal(e)
			testutil.Equal(t, string(after), string(before))
		})
	}
}
