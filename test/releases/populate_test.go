//go:build releases

package releases

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

const (
	readerAccessor = "20000000-0000-4000-8000-000000000002"
	readerToken    = "30000000-0000-4000-8000-000000000003"
)

// newServer returns a server that is its own cluster, with ACLs if the release has them.
func newServer(t *testing.T, r release, documents ...string) *agent {
	a := newAgent(t, "server", append(documents, serverOf(1))...)
	if r.hasACLs() {
		a.enableACLs()
	}
	return a
}

// population is what populate has created.
type population struct {
	session, query, policy, role string // IDs
	responses                    facts
}

// populate writes rows of every kind that a client can create.
func populate(a *agent, acls bool) population {
	a.t.Helper()
	p := population{responses: facts{}}
	write := func(request string) (id string) {
		a.t.Helper()
		value := a.await(request).value
		path, _, _ := strings.Cut(strings.Fields(request)[1], "?")
		p.responses.addTypes("write "+path, value)
		object, _ := value.(map[string]any)
		id, _ = object["ID"].(string)
		return id
	}
	a.await("GET /v1/health/node/"+a.name, "serfHealth")
	write(`PUT /v1/catalog/register {"Node":"ext","Address":"192.0.2.1","NodeMeta":{"rack":"a"},
		"TaggedAddresses":{"wan":"192.0.2.2"},
		"Service":{"Service":"db","Port":5432,"Tags":["primary"],"Meta":{"v":"1"},
			"Weights":{"Passing":5,"Warning":2},"EnableTagOverride":true},
		"Check":{"CheckID":"db-up","Name":"up","ServiceID":"db","Status":"passing","Output":"ok"}}`)
	write(`PUT /v1/coordinate/update {"Node":"ext",
		"Coord":{"Vec":[1,0,0,0,0,0,0,0],"Error":1,"Height":0.1}}`)
	write("PUT /v1/kv/app/binary?flags=18446744073709551615 \x00\xff\n")
	write("PUT /v1/kv/app/empty")
	write("PUT /v1/kv/deleted x")
	write("DELETE /v1/kv/deleted")
	write(`PUT /v1/txn [{"KV":{"Verb":"set","Key":"app/ü","Value":"YQ=="}},
		{"Node":{"Verb":"get","Node":{"Node":"ext"}}},
		{"Service":{"Verb":"set","Node":"ext","Service":{"Service":"cache"}}},
		{"Check":{"Verb":"get","Check":{"Node":"ext","CheckID":"db-up"}}}]`)
	p.session = write(`PUT /v1/session/create {"Name":"s","Node":"ext","NodeChecks":[],"TTL":"1h"}`)
	write("PUT /v1/kv/app/lock?acquire=" + p.session)
	p.query = write(`POST /v1/query {"Name":"q","Service":{"Service":"db"},"DNS":{"TTL":"5s"}}`)
	write(`PUT /v1/operator/autopilot/configuration {"MaxTrailingLogs":777,
		"LastContactThreshold":"5s","ServerStabilizationTime":"1s"}`)
	write("PUT /v1/event/fire/deploy payload")
	if acls {
		p.policy = write(`PUT /v1/acl/policy {"Name":"app",
			"Rules":"key_prefix \"app/\" { policy = \"read\" }"}`)
		p.role = write(`PUT /v1/acl/role {"Name":"app","Policies":[{"Name":"app"}]}`)
		write(fmt.Sprintf(`PUT /v1/acl/token {"AccessorID":%q,"SecretID":%q,"ExpirationTTL":"12h",
			"Roles":[{"Name":"app"}],"ServiceIdentities":[{"ServiceName":"web"}]}`,
			readerAccessor, readerToken))
	}
	a.await("GET /v1/coordinate/node/ext", "Vec")
	return p
}

// registerWeb registers a service whose check passes only because of a later update.
func registerWeb(a *agent) {
	a.t.Helper()
	a.await(`PUT /v1/agent/service/register {"Name":"web","Address":"192.0.2.3","Port":80,
		"Tags":["a"],"Meta":{"k":"v"},"Check":{"TTL":"1h","Notes":"n"}}`)
	a.await("PUT /v1/agent/check/pass/service:web?note=fine")
	a.awaitDNS("web", "192.0.2.3")
}

// container publishes its port 80 at a web server of the test. labels are KEY=value, without
// the prefix SERVICE_.
func container(t *testing.T, name string, labels ...string) enginetest.Container {
	web := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(web.Close)
	_, port, _ := net.SplitHostPort(web.Listener.Addr().String())
	c := enginetest.Container{
		Name: name, Image: name, Labels: map[string]string{}, Exposed: []string{"80/tcp"},
		Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: port}}},
	}
	for _, label := range labels {
		key, value, _ := strings.Cut(label, "=")
		c.Labels["SERVICE_"+key] = value
	}
	return c
}

// silentUDPPort returns a port of 127.0.0.1 that the test holds and never responds on.
func silentUDPPort(t *testing.T) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	testutil.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return fmt.Sprint(conn.LocalAddr().(*net.UDPAddr).Port)
}
