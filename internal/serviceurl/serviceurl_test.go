package serviceurl

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/choice"
	"berth/internal/testkit/testutil"
)

type entry = berth.HealthEntry

// at is an instance of web on host hN, at the host's address. It is what -p PORT:8080 registers.
func at(host int, name string, port int) *entry {
	node := &berth.Node{Name: fmt.Sprint("h", host), Address: fmt.Sprint("10.0.0.", host)}
	return &entry{Node: node, Service: &berth.ServiceInstance{
		Node: node.Name, ID: name, Name: "web", Address: node.Address, Port: port, Tags: []string{"http"},
		Meta:            map[string]string{berth.MetaContainer: "id-" + name, berth.MetaNames: name + ".container"},
		TaggedAddresses: map[string]berth.ServiceAddress{},
	}}
}

// published is what -p 8080, -p 8080:8080 and -p 8080-8082:8080 register. The container is web-N.
func published(host, n, port int) *entry {
	e := at(host, fmt.Sprint("web-", n), port)
	own := berth.ServiceAddress{Address: fmt.Sprint("172.18.0.", n), Port: 8080}
	e.Service.TaggedAddresses[berth.NetworkTag(fmt.Sprint("net", host))] = own
	return e
}

// internal is what SERVICE_ADDRESS_MODE=internal registers.
func internal(host, n int) *entry {
	e := published(host, n, 8080)
	e.Service.Address = fmt.Sprint("172.18.0.", n)
	return e
}

func with(e *entry, change func(*berth.ServiceInstance)) *entry {
	change(e.Service)
	return e
}

func checked(e *entry, id, status, output string) *entry {
	e.Checks = append(e.Checks, &berth.Check{CheckID: id, Name: id, Status: status, Output: output, Notes: output})
	return e
}

func overlay(s *berth.ServiceInstance) {
	s.TaggedAddresses[berth.OverlayTag] = berth.ServiceAddress{Address: s.Address, Port: s.Port}
}

func named(name string) func(*berth.ServiceInstance) {
	return func(s *berth.ServiceInstance) { s.Name = name }
}

// input is the catalog as h1 sees it.
func input(catalog ...*entry) Input {
	return Input{
		Name: "web.service.consul", Node: "h1",
		Situation: choice.Situation{
			Entries: slices.DeleteFunc(slices.Clone(catalog), func(e *entry) bool { return e.Service.Name != "web" }),
		},
		Way: func(networks string, s *berth.ServiceInstance, portKnown bool) berth.Way {
			return berth.Asker{Node: "h1", Networks: networks}.Way(s, portKnown)
		},
		OnNode: func(node string) (list []*berth.ServiceInstance) {
			for _, e := range catalog {
				if e.Node.Name == node {
					list = append(list, e.Service)
				}
			}
			return list
		},
	}
}

func (in Input) but(change func(*Input)) Input {
	change(&in)
	return in
}

// ambiguous makes another host's bridge addresses collide with a network of this host.
func ambiguous(in *Input) {
	way := in.Way
	in.Way = func(networks string, s *berth.ServiceInstance, portKnown bool) berth.Way {
		w := way(networks, s, portKnown)
		if s.Node != in.Node && strings.HasPrefix(w.Address, "172.18.") {
			w.Withheld = berth.WithheldAmbiguous
		}
		return w
	}
}

const url = "http://web.service.consul:8080"

// want is the advice for one group of clients. Each of texts is part of Why or of a warning, in this order.
type want struct {
	who, a, srv, url string
	texts            []string
}

const (
	all       = "this host and its containers"
	rest      = "this host and its other containers"
	neighbors = "containers in a Docker network with "
)

var adviceCases = map[string]struct {
	in   Input
	want []want
}{
	"random ports, from another host": {
		input(published(2, 1, 32768), published(2, 2, 32769), published(2, 3, 32770)),
		[]want{{all, "10.0.0.2", "10.0.0.2:32768 10.0.0.2:32769 10.0.0.2:32770", "", []string{
			"host ports 32768, 32769 and 32770, and an A record has no port. Use SRV records or a proxy",
		}}},
	},
	"random ports, on their own host": {
		input(published(1, 1, 32768), published(1, 2, 32769), published(2, 3, 32768)),
		[]want{
			{neighbors + "web-1 and web-2", "172.18.0.1 172.18.0.2", "172.18.0.1:8080 172.18.0.2:8080 10.0.0.2:32768",
				url, nil},
			{rest, "10.0.0.1 10.0.0.2", "10.0.0.1:32768 10.0.0.1:32769 10.0.0.2:32768", "",
				[]string{"Docker chose"}},
		},
	},
	"a random port beside another service on 80": {
		input(published(2, 1, 32768), with(at(2, "blog", 80), named("blog"))),
		[]want{{all, "10.0.0.2", "10.0.0.2:32768", "",
			[]string{"host port 32768"}}},
	},
	"a range": {
		input(published(2, 1, 8081), published(2, 2, 8080), published(2, 3, 8082)),
		[]want{{all, "10.0.0.2", "10.0.0.2:8081 10.0.0.2:8080 10.0.0.2:8082", url,
			[]string{"sends all requests to web-2 on h2, one of 3 instances, and its stop is an outage"}}},
	},
	"a range without the container's port": {
		input(published(2, 1, 8100), published(2, 2, 8101)),
		[]want{{all, "10.0.0.2", "10.0.0.2:8100 10.0.0.2:8101", "", []string{
			"ports 8100 and 8101",
		}}},
	},
	"a range on two hosts": {
		input(published(2, 1, 8080), published(2, 2, 8081), published(3, 3, 8080)),
		[]want{{all, "10.0.0.2 10.0.0.3", "10.0.0.2:8080 10.0.0.2:8081 10.0.0.3:8080", url,
			[]string{"reaches only 2 of 3 instances"}}},
	},
	"a range whose first replica fails": {
		input(checked(published(2, 1, 8080), "up", "critical", ""), published(2, 2, 8081)),
		[]want{{all, "10.0.0.2", "10.0.0.2:8081", "",
			[]string{"Docker chose"}}},
	},
	"one fixed port": {
		input(at(1, "a", 80), at(2, "b", 80)),
		[]want{{all, "10.0.0.1 10.0.0.2", "10.0.0.1:80 10.0.0.2:80", "http://web.service.consul", nil}},
	},
	"two ports of one container are no replicas": {
		input(at(2, "a", 80), with(at(2, "a", 81), func(s *berth.ServiceInstance) { s.ID = "a2" })),
		[]want{{all, "10.0.0.2", "10.0.0.2:80 10.0.0.2:81", "http://web.service.consul", nil}},
	},
	"different fixed ports": {
		input(at(1, "a", 81), at(2, "b", 82), with(at(2, "c", 81), named("admin")),
			with(at(1, "d", 82), func(s *berth.ServiceInstance) { s.Name, s.Tags = "syslog", []string{"udp"} })),
		[]want{{all, "10.0.0.1 10.0.0.2", "10.0.0.1:81 10.0.0.2:82", "", []string{
			"ports 81 and 82, none of them at every address",
			"On h2 (10.0.0.2), web.service.consul:81 reaches another service: admin.",
			"On h1 (10.0.0.1), web.service.consul:82 is refused",
		}}},
	},
	"overlay": {
		input(with(internal(2, 1), overlay)),
		[]want{
			{neighbors + "web-1 on h2", "172.18.0.1", "172.18.0.1:8080", url, nil},
			{rest, "", "", "", []string{"withholds web-1 on h2: the address is in an overlay network that the client " +
				"is not in. To reach it, attach the client to the overlay network, or publish the port"}},
		},
	},
	"a range of addresses that this host has too": {
		input(internal(2, 1)).but(ambiguous),
		[]want{{all, "", "", "", []string{"has the same range. To reach it, publish the port (-p) and use " +
			"SERVICE_ADDRESS_MODE=published, or give the hosts distinct, routed ranges"}}},
	},
	"withheld from A records only": {
		input(with(internal(2, 1), func(s *berth.ServiceInstance) {
			s.TaggedAddresses[berth.PublishedTag] = berth.ServiceAddress{Address: "10.0.0.2", Port: 32768}
		})).but(ambiguous),
		[]want{{all, "", "10.0.0.2:32768", "", []string{"SRV records have the published port"}}},
	},
	"one of two is withheld": {
		input(internal(2, 1), at(3, "b", 8080)).but(ambiguous),
		[]want{{all, "10.0.0.3", "10.0.0.3:8080", url, []string{"withholds web-1 on h2"}}},
	},
	"another host's bridge": {
		input(internal(2, 1)),
		[]want{{all, "172.18.0.1", "172.18.0.1:8080", url, []string{"works only in a routed"}}},
	},
	"another host's container in this host's subnet": {
		input(internal(2, 1)).but(func(in *Input) { in.Interfaces = []netip.Prefix{netip.MustParsePrefix("172.18.0.9/16")} }),
		[]want{{all, "172.18.0.1", "172.18.0.1:8080", url, nil}},
	},
	"two networks": {
		input(with(published(1, 1, 8080), func(s *berth.ServiceInstance) {
			s.TaggedAddresses[berth.NetworkTag("vlan")] = berth.ServiceAddress{Address: "192.168.1.7", Port: 8080}
		})),
		[]want{
			{neighbors + "web-1 at 172.18.0.1", "172.18.0.1", "172.18.0.1:8080", url, nil},
			{neighbors + "web-1 at 192.168.1.7", "192.168.1.7", "192.168.1.7:8080", url, nil},
			{rest, "10.0.0.1", "10.0.0.1:8080", url, nil},
		},
	},
	"this host's bridge": {
		input(internal(1, 1)),
		[]want{
			{neighbors + "web-1", "172.18.0.1", "172.18.0.1:8080", url, nil},
			{"this host's other containers", "172.18.0.1", "172.18.0.1:8080", "", []string{"docker network connect"}},
			{"this host", "172.18.0.1", "172.18.0.1:8080", url, nil},
		},
	},
	"loopback": {
		input(with(at(1, "a", 8080), func(s *berth.ServiceInstance) { s.Address = "127.0.0.1" })),
		[]want{
			{"this host's containers", "127.0.0.1", "127.0.0.1:8080", "", []string{"leads the client to itself"}},
			{"this host", "127.0.0.1", "127.0.0.1:8080", url, nil},
		},
	},
	"nothing is healthy": {
		input(checked(at(1, "a", 8080), "up", "critical", "")),
		[]want{{all, "", "", "", []string{"No instance is healthy"}}},
	},
	"a warning stays in DNS": {
		input(checked(at(1, "a", 8080), "up", "warning", "")),
		[]want{{all, "10.0.0.1", "10.0.0.1:8080", url, nil}},
	},
	"only_passing": {
		input(checked(at(1, "a", 8080), "up", "warning", "")).but(func(in *Input) { in.Rules.OnlyPassing = true }),
		[]want{{all, "", "", "", []string{"No instance is healthy"}}},
	},
	"weight 0": {
		input(at(1, "a", 8080), with(checked(at(2, "b", 81), "up", "warning", ""),
			func(s *berth.ServiceInstance) { s.Weights = &berth.Weights{Passing: 1} })),
		[]want{{all, "10.0.0.1", "10.0.0.1:8080 10.0.0.2:81", url, nil}},
	},
	"DNS does not have it": {
		input(at(1, "a", 8080)).but(func(in *Input) { in.SRV = &berth.Resolution{Status: "NXDOMAIN"} }),
		[]want{{all, "", "", "", []string{"DNS has no record for web.service.consul (NXDOMAIN)"}}},
	},
	"not HTTP, at the node's address": {
		input(with(at(1, "a", 5432), func(s *berth.ServiceInstance) { s.Tags, s.Address = nil, "" })),
		[]want{{all, "10.0.0.1", "10.0.0.1:5432", "web.service.consul:5432", nil}},
	},
	"no port": {
		input(at(1, "a", 0)),
		[]want{{all, "10.0.0.1", "10.0.0.1", "web.service.consul", []string{"without a port"}}},
	},
}

func TestExplain_Advice(t *testing.T) {
	for name, c := range adviceCases {
		t.Run(name, func(t *testing.T) {
			clients := Explain(c.in).Clients
			if len(clients) != len(c.want) {
				t.Fatalf("want %d groups of clients, got %+v", len(c.want), clients)
			}
			for i, got := range clients {
				w := c.want[i]
				testutil.Equal(t, []string{got.Who, strings.Join(got.A, " "), strings.Join(got.SRV, " "), got.URL},
					[]string{w.who, w.a, w.srv, w.url})
				testutil.Equal(t, got.Why == "", got.URL != "")
				texts := got.Warnings
				if got.Why != "" {
					texts = append([]string{got.Why}, texts...)
				}
				if !slices.EqualFunc(texts, w.texts, strings.Contains) {
					t.Errorf("%s: got %q, want %q", got.Who, texts, w.texts)
				}
			}
		})
	}
}

func TestExplain_Instances(t *testing.T) {
	both := with(internal(1, 4), func(s *berth.ServiceInstance) {
		s.TaggedAddresses[berth.PublishedTag] = berth.ServiceAddress{Address: "10.0.0.1", Port: 32768}
	})
	loopback := with(at(2, "a", 8080), func(s *berth.ServiceInstance) { s.Address = "127.0.0.1" })
	drained := checked(checked(at(1, "a", 8080), "up", "critical", "x"), "_service_maintenance:a", "critical", "deploy")
	for _, c := range []struct {
		in   Input
		want []string
	}{
		{input(at(2, "a", 8080)), []string{"Address:10.0.0.2:8080 ByName:true Avoid: ", "firewall drops"}},
		{input(internal(1, 1)), []string{"macvlan"}},
		{input(internal(2, 1)), []string{"a Docker network of h2, which is not routed"}},
		{input(internal(2, 1)).but(ambiguous), []string{"ByName:false Avoid:the address is in another host's"}},
		{input(with(internal(2, 1), overlay)), []string{"ByName:false Avoid:the address is in an overlay"}},
		{input(loopback), []string{"Avoid:a loopback address leads to this host, not to h2"}},
		{input(both), []string{"Address:10.0.0.1:32768 ByName:false", "Address:172.18.0.4:8080 ByName:true"}},
		{input(checked(at(1, "a", 1), "up", "critical", "503\nbody")), []string{`"up" is critical: 503 Protocol`}},
		{input(drained), []string{"Status:maintenance Unhealthy:it is drained: deploy "}},
	} {
		got := fmt.Sprintf("%+v", Explain(c.in).Instances)
		for _, text := range c.want {
			if !strings.Contains(got, text) {
				t.Errorf("no %q in %s", text, got)
			}
		}
	}
}

func TestExplain_Notes(t *testing.T) {
	in := input(checked(at(1, "a", 8080), "up", "critical", ""))
	in.SRV = &berth.Resolution{Answers: make([]berth.DNSRecord, 1)}
	testutil.Equal(t, strings.Contains(fmt.Sprint(Explain(in).Notes), "empty_service"), true)
	in.Partial = true // the records may be those of the hidden instances
	testutil.Equal(t, Explain(in).Notes, []string{"ACLs hide some instances from this token. DNS may return them too."})
}

func TestScheme(t *testing.T) {
	for _, c := range []struct {
		port              int
		tag, check, wants string
	}{
		{8080, "", "", "http"}, {443, "", "", "https"}, {5432, "", "", ""}, {8080, "udp", "", ""},
		{9000, "https", "", "https"}, {9000, "", "HTTP GET http://a/", "http"},
		{9000, "", "HTTP GET https://a/", "https"},
	} {
		e := with(at(1, "a", c.port), func(s *berth.ServiceInstance) { s.Tags = []string{c.tag} })
		if c.check != "" {
			e.Checks = []*berth.Check{{ServiceID: "a", Type: "http", Output: c.check}}
		}
		if got := scheme([]*entry{e}); got != c.wants {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// The size of a report, and so the number of connections that the CLI opens, does not grow with the service.
func TestExplain_IsBounded(t *testing.T) {
	var catalog []*entry
	for n := range 200 {
		catalog = append(catalog, at(n+1, fmt.Sprint("web-", n), 1000+n))
	}
	r := Explain(input(catalog...))
	host := r.Clients[0]
	testutil.Equal(t, []int{r.Total, len(r.Instances), len(host.A), host.MoreA, len(host.SRV), len(host.Warnings)},
		[]int{200, maxInstances, maxRecords, 200 - maxRecords, maxRecords, maxMisses})
}

func TestExplain_NamesTheProjectsThatHaveTheShortName(t *testing.T) {
	in := input(with(published(1, 1, 8080), func(s *berth.ServiceInstance) {
		s.Meta[berth.MetaNames] = "web.my-shop.project"
	}))
	in.Projects = []string{"my_shop"}
	testutil.Equal(t, len(Explain(in).Notes), 0)
	in.Projects = []string{"blog", "my_shop"}
	notes := strings.Join(Explain(in).Notes, " ")
	testutil.Equal(t, strings.HasPrefix(notes, "In the Compose project blog, the short name web is the project's own"), true)
}
