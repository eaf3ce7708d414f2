//go:build releases

package releases

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/proxied"
	"berth/internal/serviceurl"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/state"
)

// largeInstances is enough for a pool, and too many for most UDP responses.
const largeInstances = 70

// startDatacenters returns the server of dc1, which has joined that of dc2.
func startDatacenters(t *testing.T, binary string) *agent {
	server := newAgent(t, "s1", serverOf(1), "retry_interval_wan: 1s")
	far := newAgent(t, "far", serverOf(1), "datacenter: dc2")
	server.configure(`retry_join_wan: ["127.0.0.1:%s"]`, matches(`serf_wan: (\d+)`, far.documents[0])[0][1])
	far.start(binary)
	server.start(binary)
	farCatalog().restore(far)
	localCatalog().restore(server)
	server.await("GET /v1/catalog/service/away?dc=dc2", "10.2.0.2")
	server.await(`PUT /v1/domain/proven.example {"ProxyLabels":true}`)
	server.await(`PUT /v1/domain/labels.example {"ProxyLabels":true,"Proof":false}`)
	server.await(`PUT /v1/domain/added.example {}`)
	for _, service := range []string{"away", "only-far", "web", "away.proven.example", "offer.proven.example"} {
		server.await("PUT /v1/failover/" + service + ` {"Datacenters":["dc2"]}`)
	}
	server.await(`POST /v1/query {"Name":"q1","Service":{"Service":"web"},"DNS":{"TTL":"47s"}}`)
	server.await(`POST /v1/query {"Name":"q-down","Service":{"Service":"down"}}`)
	server.await(`POST /v1/query {"Name":"q-far","Service":{"Service":"away","Failover":{"Datacenters":["dc2"]}}}`)
	return server
}

// finishCatalog removes the node "leaving" once all agents have seen its names, and waits until they have the final catalog.
func finishCatalog(server *agent, members []*agent) {
	server.await("GET /v1/catalog/service/consul", server.name)
	for _, a := range members {
		server.await("GET /v1/health/node/"+a.name, berth.StatusPassing)
		a.awaitDNS("only-far", "10.2.0.3")
		a.awaitDNS("away", "10.2.0.2")
	}
	server.await(`PUT /v1/catalog/deregister {"Node":"leaving"}`)
	server.await(`PUT /v1/catalog/register {"Node":"last","Address":"10.0.0.200","Service":{"Service":"last"}}`)
	for _, a := range members {
		a.awaitDNS("last", "10.0.0.200")
	}
}

type (
	catalog  []berth.CatalogOp
	metadata = map[string]string
)

var nodeAddresses = map[string]string{
	"n1": "10.0.0.1", "n2": "10.0.0.99", "n6": "fd00::6", "named": "ext.example.net", "web": "10.0.0.98", "leaving": "10.0.0.4",
	"dead": "10.0.0.5",
}

// add registers an instance with one check.
func (c *catalog) add(node, service, address, status string, meta metadata, tags ...string) {
	id := fmt.Sprint("i", len(*c))
	r := &berth.Registration{
		Node: node, Address: nodeAddresses[node], NodeMeta: metadata{"rack": node},
		Service: &berth.ServiceInstance{ID: id, Name: service, Address: address, Port: 80, Meta: meta, Tags: tags},
		Checks:  []*berth.Check{{Node: node, CheckID: "service:" + id, Name: id, ServiceID: id, Status: status}},
	}
	*c = append(*c, berth.CatalogOp{Register: r})
}

// restore gives a server the catalog as a snapshot. The HTTP API drops the names and proofs that only agents may set.
func (c catalog) restore(server *agent) {
	t := server.t
	store := state.New(nil)
	tx := store.Begin()
	for i := range c { // each has its own index, which decides between two claims of a name
		testutil.NoError(t, errors.Join(tx.Catalog(uint64(i+1), time.Now().UnixNano(), c[i:i+1])...))
	}
	tx.Commit(uint64(len(c)))
	var rows, file bytes.Buffer
	testutil.NoError(t, fsm.Write(&rows, store.Read()))
	meta := archive.Meta{Index: uint64(len(c)), Term: 1, Version: 1, Size: int64(rows.Len())}
	testutil.NoError(t, archive.Write(&file, meta, &rows, meta.Size))
	server.await("PUT /v1/snapshot " + file.String())
}

const (
	passing  = berth.StatusPassing
	warning  = berth.StatusWarning
	critical = berth.StatusCritical
)

func withNames(names string) metadata { return metadata{berth.MetaNames: names} }

func localCatalog() (c catalog) {
	c.add("n1", "web", "", passing, withNames("shop-web-1.container web.shop.project www.service"), "blue", "v2")
	c.add("n2", "web", "10.1.0.2", warning, nil, "green", "a.b")
	c.add("n2", "web", "10.1.0.3", critical, nil, "red")
	c.add("n6", "web", "", passing, nil, "blue")
	c.add("n1", "my-app", "10.1.0.4", passing, metadata{berth.MetaDNSTTL: "48s"})
	c.add("n1", "warned", "10.1.0.5", warning, nil)
	c.add("n1", "down", "10.1.0.6", critical, withNames("down-1.container down.lan. down.added.example."))
	c.add("n1", "down-none", "10.1.0.6", critical, nil)
	c.add("n1", "six", "fd00::66", passing, nil)
	c.add("n1", "node", "10.1.0.7", passing, nil, "blue")
	c.add("n1", "wpad", "10.1.0.8", passing, withNames("wpad.lan."))
	c.add("n1", "nas", "nas", passing, nil)
	c.add("n1", "external", "ext.example.net", passing, withNames("external.lan. external.added.example."))
	c.add("n1", "inward", "web.service.consul", passing, nil)
	c.add("n1", "either", "drawn-1.example.net", passing, nil)
	c.add("n2", "either", "drawn-2.example.net", passing, nil)
	c.add("named", "mixed", "", passing, nil)
	c.add("web", "mixed", "", passing, nil)
	c.add("n1", "backed", "10.1.0.9", passing, nil)
	c.add("n2", "backed", "10.1.0.10", passing, metadata{berth.MetaDNSBackup: "true"})
	c.add("n1", "away", "10.1.0.11", critical, withNames("away.lan."), "near")
	c.add("leaving", "away", "10.1.0.13", critical, withNames("was-away.lan."))
	c.add("n1", "n2", "10.1.0.12", critical, nil)
	for i := range largeInstances {
		c.add("n1", "large", fmt.Sprint("10.64.0.", i+1), passing, withNames("large.lan."))
	}

	c.add("n1", "shop", "10.1.1.1", passing, withNames("shop.lan. *.apps.lan. exact.apps.lan.=my-app shop.added.example. "+
		"*.apps.added.example. static.lan. a.tree.lan. a.routed.lan. a.closed.lan. a.masq.lan. record.lan. "+
		"static.added.example. a.closed.added.example. a.routed.added.example. host.service.consul."), "blue")
	c.add("n2", "shop", "10.1.1.2", critical, withNames("shop.lan."), "red")
	c.add("n2", "rival", "10.1.1.3", passing, withNames("shop.lan."))
	c.add("n1", serviceurl.GatewayService, "10.1.1.4", passing, withNames("*.gate.test."))
	c.add("leaving", serviceurl.GatewayService, "10.1.1.5", passing, withNames("gone.test."))
	c.add("leaving", "gone", "10.1.1.6", passing, withNames("gone.lan. gone.added.example."))
	c.add("dead", "stranded", "10.1.1.7", passing, withNames("stranded.example.org. stranded.lan."))
	c[len(c)-1].Register.Check = &berth.Check{Node: "dead", CheckID: berth.NodeHealthCheckID, Name: "serf", Status: critical}

	for _, name := range labelNames() {
		kind, _, _ := strings.Cut(name, "-")
		c.addLabel(kind, name)
	}
	c.addLabel("claimed", "unread.added.example")
	c.addLabel("critical", "away.proven.example")
	c.addLabel("pending", "to--claimed-public.labels.example")
	c.addLabel("pending", "a.wildcard-none.proven.example")
	c.addLabel("gone", "b.wildcard-public.proven.example")
	c.addLabel("gone", "b.wildoffer-none.proven.example")
	for _, domain := range labelDomains {
		c.addLabel("pending", "a.closed."+domain)
		c.addLabel("pending", "a.masq."+domain)
		c.addLabel("path", "a.routed."+domain)
		c.addLabel("gone", "moved."+domain)
		c.addLabel("partly", "moved."+domain)
	}
	return c
}

func farCatalog() (c catalog) {
	c.add("n1", "web", "10.2.0.1", passing, nil, "blue")
	c.add("n1", "away", "10.2.0.2", passing, withNames("away.lan."), "far")
	c.add("n1", "only-far", "10.2.0.3", passing, withNames("only-far.lan. only-far.example.org."))
	c.add("n2", "external", "ext.example.net", passing, nil)
	c.addLabel("claimed", "away.proven.example")
	c.addLabel("pending", "offer.proven.example")
	return c
}

// labelKinds are the states of a name in proxy labels, with the metadata that each adds.
var labelKinds = map[string]metadata{
	"claimed":   {},
	"critical":  {},
	"gone":      {},
	"wildcard":  {},
	"routed":    {proxied.MetaRouted: "true"},
	"path":      {proxied.MetaPaths: proxied.EncodePaths([]string{"/api"})},
	"pending":   {proxied.MetaProof: string(proxied.Pending)},
	"sickoffer": {proxied.MetaProof: string(proxied.Pending)},
	"wildoffer": {proxied.MetaProof: string(proxied.Pending)},
	"partly":    {proxied.MetaProof: string(proxied.Partly)},
	"unserved":  {proxied.MetaProof: string(proxied.Unserved)},
	"leftalone": {proxied.MetaProof: string(proxied.Unserved), proxied.MetaLeftAlone: "true"},
}

// addLabel registers a name in proxy labels as the registrator does.
func (c *catalog) addLabel(kind, name string) {
	node, status := "n1", passing
	switch kind {
	case "critical", "routed", "sickoffer":
		status = critical
	case "gone":
		node = "leaving"
	case "wildcard", "wildoffer":
		name = "*." + name
	}
	meta := metadata{proxied.MetaScheme: "http", proxied.MetaPaths: proxied.EncodePaths([]string{""})}
	maps.Copy(meta, labelKinds[kind])
	meta[berth.MetaNames] = strings.NewReplacer("*.", "", ".", "-").Replace(name) + ".container"
	if !proxied.Proposes(meta) {
		meta[berth.MetaNames] += " " + name + "."
	}
	c.add(node, name, fmt.Sprint("10.3.", len(*c)/200, ".", len(*c)%200), status, meta)
}
