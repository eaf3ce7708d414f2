package main

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/internal/proxied"
	"berth/internal/serviceurl"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/state"
)

const publicAddress = "127.0.7.1"

// labelKind is a state of a name in proxy labels.
type labelKind struct {
	name    string
	meta    map[string]string
	verdict string // in lists, whatever the upstream has
	yields  bool   // a public record comes first
}

var labelKinds = []labelKind{
	{"whole", nil, "chosen", false},
	{"wildcard", nil, "yields", true},
	{"path", map[string]string{proxied.MetaPaths: proxied.EncodePaths([]string{"/api"})}, "yields", true},
	{"pending", map[string]string{proxied.MetaProof: string(proxied.Pending)}, "yields", true},
	{"unproven", map[string]string{proxied.MetaProof: string(proxied.Unserved), proxied.MetaUnproven: "it sends 404"}, "chosen", true},
}

// labelled is one name in proxy labels, with the place that DNS must lead it to.
type labelled struct {
	labelKind
	service, host string
	address       string // of its instance
	public, far   bool   // it has a public record; it has failed over
}

func (n labelled) leftAlone() bool { return n.public && n.yields }

func (n labelled) leadsTo() string {
	if n.leftAlone() {
		return publicAddress
	}
	return n.address
}

// registration is what a registrator writes. A host that has failed the proof marks a name that has a public record.
func (n labelled) registration(node string) berth.CatalogOp {
	meta := map[string]string{proxied.MetaScheme: "http", proxied.MetaPaths: proxied.EncodePaths([]string{""})}
	maps.Copy(meta, n.meta)
	if !proxied.Proposes(meta) {
		meta[berth.MetaNames] = n.service + "."
	} else if n.name == "unproven" && n.public {
		meta[proxied.MetaLeftAlone] = "true"
	}
	return berth.CatalogOp{Register: &berth.Registration{
		Node: node, Address: "127.0.0.1",
		Service: &berth.ServiceInstance{ID: n.host, Name: n.service, Address: n.address, Port: 80, Meta: meta},
		Checks:  []*berth.Check{{Node: node, CheckID: berth.NodeHealthCheckID, Name: "agent", Status: berth.StatusPassing}},
	}}
}

// restoreCatalog goes by a snapshot, because the HTTP API drops names and proofs.
func (a *liveAgent) restoreCatalog(ops []berth.CatalogOp) {
	store := state.New(nil)
	tx := store.Begin()
	testutil.NoError(a.t, errors.Join(tx.Catalog(1, time.Now().UnixNano(), ops)...))
	tx.Commit(1)
	var rows, file bytes.Buffer
	testutil.NoError(a.t, fsm.Write(&rows, store.Read()))
	meta := archive.Meta{Index: 1, Term: 1, Version: 1, Size: int64(rows.Len())}
	testutil.NoError(a.t, archive.Write(&file, meta, &rows, meta.Size))
	response, err := a.client().Open(a.t.Context(), http.MethodPut, "/v1/snapshot", nil, &file)
	testutil.NoError(a.t, err)
	testutil.NoError(a.t, response.Body.Close())
}

// startLabelled returns an agent with each kind of name, with and without a public record, here and failed over.
func startLabelled(t *testing.T) (a *liveAgent, names []labelled) {
	var records []string
	var near, far []berth.CatalogOp
	for _, kind := range labelKinds {
		for i := range 4 {
			n := labelled{labelKind: kind, public: i%2 == 1, far: i >= 2, address: fmt.Sprint("127.0.6.", len(names)+1)}
			n.service = fmt.Sprintf("%s%d.my.test", kind.name, i)
			if n.host = n.service; kind.name == "wildcard" {
				n.service, n.host = "*."+n.service, proxied.Sample("*."+n.service)
			}
			if n.public {
				records = append(records, n.host+". 60 A "+publicAddress)
			}
			if n.far {
				far = append(far, n.registration("h2"))
			} else {
				near = append(near, n.registration("h1"))
			}
			names = append(names, n)
		}
	}
	upstream := dnstest.NewUpstream(t, append(records, "my.test. 60 SOA ns. host. 1 2 3 4 60")...)
	a = startLive(t, "-dns-port", "18600", "-recursor", upstream.Addr, "-config", `dns_config: {stop_rebind: "off"}`)
	a.restoreCatalog(near)
	federateWith(a).restoreCatalog(far)
	a.want("domain", "add", "-proxy-labels", "my.test")
	for _, n := range names {
		if n.far {
			a.put("/v1/failover/"+n.service, map[string]any{"Datacenters": []string{"dc2"}})
		}
	}
	for _, n := range names {
		a.soonSays("resolve "+n.host+" A", 0, " A "+n.leadsTo())
	}
	return a, names
}

// asOlderAgent returns the agent behind a proxy that drops the request for a decision, as 0.6.0 ignores it.
// The watchers get the path of each request.
func (a *liveAgent) asOlderAgent(watchers ...func(path string)) *liveAgent {
	server := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		for _, watch := range watchers {
			watch(r.In.URL.Path)
		}
		query := r.Out.URL.Query()
		query.Del("why")
		r.Out.URL.Scheme, r.Out.URL.Host, r.Out.URL.RawQuery = "http", a.addr, query.Encode()
	}})
	a.t.Cleanup(server.Close)
	return &liveAgent{t: a.t, addr: server.Listener.Addr().String()}
}

func TestVerdict_EveryConsumerAgreesAboutNamesInProxyLabels(t *testing.T) {
	t.Parallel()
	a, names := startLabelled(t)
	verdicts := map[string]string{}
	for _, x := range printed[[]struct{ Service, Verdict string }](a, "instances") {
		verdicts[x.Service] = x.Verdict
	}
	for age, cli := range map[string]*liveAgent{"this agent": a, "an older agent": a.asOlderAgent()} {
		listed := strings.Join(strings.Fields(onTerminal(t, "domain list", append(cli.environ(), noColour)...)), " ")
		for _, n := range names {
			same := func(who string, got, want any) {
				if got != want {
					t.Errorf("%s, which leads to %s, at %s: %s gives %v, want %v", n.service, n.leadsTo(), age, who, got, want)
				}
			}
			explained := printed[struct{ Services []serviceurl.Report }](cli, "explain", n.host).Services
			same("explain", len(explained) == 1 && explained[0].LeftAlone == n.leftAlone(), true)
			if n.far {
				continue
			}
			waited := cli.run("wait", "-timeout=1ns", n.service)
			same("wait's status", waited.status, 0)
			same("wait", strings.Contains(waited.stdout, "is healthy in DNS"), !n.leftAlone())
			same("drain", strings.Contains(cli.run("drain", n.service).stdout, "left this name alone"), n.leftAlone())
			same("domain list", strings.Contains(listed, n.service+" "+n.leadsTo()), true)
			if n.name != "pending" {
				same("domain list's state", strings.Contains(listed, n.service+" "+n.leadsTo()+" left alone"), n.leftAlone())
			}
		}
	}
	for _, n := range names {
		r, err := a.client().Agent().ExplainName(t.Context(), n.host, "")
		testutil.NoError(t, err)
		report, err := a.client().Agent().Reach(t.Context(), n.service)
		testutil.NoError(t, err)
		wantDatacenter, wantVerdict := "dc1", n.verdict
		switch {
		case n.leftAlone():
			wantDatacenter = ""
		case n.far:
			wantDatacenter = "dc2"
		}
		if n.name == "unproven" && n.public {
			wantVerdict = "left-alone"
		}
		got := fmt.Sprint(n.service, r.LeavesAlone(n.service), report.LeftAlone, r.Decision.Datacenter, report.Instances[0].Verdict)
		testutil.Equal(t, got, fmt.Sprint(n.service, n.leftAlone(), n.leftAlone(), wantDatacenter, wantVerdict))
		if !n.far {
			testutil.Equal(t, n.service+" "+verdicts[n.service], n.service+" "+wantVerdict)
		}
	}

	a.want("domain", "add", "-proof=false", "my.test") // now paths and wildcards come first
	a.soonSays("resolve path1.my.test A", 0, " A 127.0.6.")
	for _, x := range printed[[]struct{ Service, Verdict string }](a, "instances") {
		if x.Verdict == "yields" && !strings.HasPrefix(x.Service, "pending") {
			t.Errorf("%s yields in a domain without proof", x.Service)
		}
	}
}

// The public record often names the host that runs the container. The name then does lead to the instance, as in 0.6.0.
func TestVerdict_APublicRecordWithTheInstancesAddress(t *testing.T) {
	t.Parallel()
	n := labelled{labelKind: labelKinds[2], service: "api.my.test", host: "api.my.test", address: publicAddress}
	upstream := dnstest.NewUpstream(t, n.host+". 60 A "+publicAddress)
	a := startLive(t, "-recursor", upstream.Addr, "-config", `dns_config: {stop_rebind: "off"}`)
	a.restoreCatalog([]berth.CatalogOp{n.registration("h1")})
	a.want("domain", "add", "-proxy-labels", "my.test")
	a.soonSays("explain -format=json "+n.host, 0, `"Reason": "same-address"`)
	for _, cli := range []*liveAgent{a, a.asOlderAgent()} {
		cli.run("wait", n.host).mustSay(t, 0, "is healthy in DNS")
		cli.run("drain", n.host).mustSay(t, 1, "Nothing was drained")
		cli.run("explain", n.host).mustNotSay(t, "Left alone")
	}
	a.asOlderAgent().run("explain", "none.my.test").mustSay(t, 1, "not forwarded yet")
}

// The agent asks the other datacenters for each such request.
func TestDomain_ListAsksAnOlderAgentForTheFailoversOnce(t *testing.T) {
	t.Parallel()
	a, _ := startLabelled(t)
	var requests atomic.Int32
	older := a.asOlderAgent(func(path string) {
		if strings.HasPrefix(path, "/v1/failover") {
			requests.Add(1)
		}
	})
	onTerminal(t, "domain list", older.environ()...)
	testutil.Equal(t, requests.Load(), int32(1))
}
