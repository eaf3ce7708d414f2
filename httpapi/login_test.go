package httpapi_test

import (
	"encoding/json"
	"testing"

	"berth"
	"berth/httpapi"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

func TestLogin_HasNoMoreThanItsToken(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, berth.ACLDeny, func(c *httpapi.Config) { c.UI = httpapi.UI() })
	secret, accessor := g.token(`key "a" { policy = "write" }`)
	code := g.want("n0", secret, "POST", client.PathLogin+"?write", "", 200, "Code").body
	var login struct{ Code, Session string }
	testutil.NoError(t, json.Unmarshal([]byte(code), &login))
	redeem := `{"Code":"` + login.Code + `"}`
	g.want("n1", "", "PUT", client.PathLogin, redeem, 400, "berth ui")
	testutil.NoError(t, json.Unmarshal([]byte(g.want("n0", "", "PUT", client.PathLogin, redeem, 200, "").body), &login))

	g.want("n0", login.Session, "PUT", "/v1/kv/a", "1", 200, "true")
	g.want("n0", login.Session, "PUT", "/v1/kv/b", "1", 403, "lacks permission")
	g.want("n0", managementSecret, "DELETE", "/v1/acl/token/"+accessor, "", 200, "")
	g.want("n0", login.Session, "PUT", "/v1/kv/a", "2", 403, "ACL not found")
}
