package client

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

// responding returns a client whose agent always sends response, and the last request to that agent.
func responding(response string) (*Client, *string) {
	last := new(string)
	return InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		*last = strings.TrimSpace(r.Method + " " + r.RequestURI + " " + string(body))
		_, _ = io.WriteString(w, response)
	})), last
}

// Consul and older agents get these requests too, so they have no field that is not set.
func TestCalls_SendOnlyWhatIsSet(t *testing.T) {
	c, last := responding("{}")
	sent := func(_ any, err error) string {
		t.Helper()
		testutil.NoError(t, err)
		return *last
	}
	ctx := t.Context()
	testutil.Equal(t, sent(c.ACL().Tokens().Create(ctx, apitypes.ACLToken{ExpirationTTL: berth.Duration(time.Hour)})),
		`PUT /v1/acl/token {"Description":"","Local":false,"ExpirationTTL":"1h0m0s"}`)
	stored := apitypes.ACLPolicy{ID: "1", Name: "p", Hash: []byte("h"), CreateIndex: 2, ModifyIndex: 3}
	testutil.Equal(t, sent(c.ACL().Policies().Update(ctx, "1", stored)),
		`PUT /v1/acl/policy/1 {"ID":"1","Name":"p","Description":""}`)
	testutil.Equal(t, sent(c.ACL().Preview(ctx, apitypes.ACLTemplatedPolicy{TemplateName: "builtin/dns"})),
		`POST /v1/acl/templated-policy/preview/builtin/dns {"name":""}`)
	testutil.Equal(t, sent(c.ACL().Bootstrap(ctx, nil)), "PUT /v1/acl/bootstrap")
	testutil.Equal(t, sent(c.Session().Create(ctx, SessionOptions{Name: "n", TTL: "15s"})),
		`PUT /v1/session/create {"Name":"n","TTL":"15s"}`)
}

func TestIn_ChangesOnlyTheCopy(t *testing.T) {
	c, last := responding("[]")
	c = c.In("dc1")
	for _, x := range []struct {
		c    *Client
		want string
	}{{c.In("dc2").Stale(), "dc=dc2&stale=true"}, {c.In(""), "dc=dc1"}, {c, "dc=dc1"}} {
		_, err := x.c.Catalog().Nodes(t.Context(), CatalogQuery{})
		testutil.NoError(t, err)
		testutil.Equal(t, *last, "GET /v1/catalog/nodes?"+x.want)
	}
}

func TestReload_TakesConsulsEmptyResponse(t *testing.T) {
	c, _ := responding("")
	_, err := c.Agent().Reload(t.Context())
	testutil.NoError(t, err)
}
