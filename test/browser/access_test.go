package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// In a closed cluster the page asks for a token, shows what the token may read, and leaves out the actions that it may not do.
func TestAccess(t *testing.T) {
	t.Parallel()
	const management, reader = "11111111-1111-1111-1111-111111111111", "22222222-2222-2222-2222-222222222222"
	config := filepath.Join(t.TempDir(), "acl.yaml")
	testutil.NoError(t, os.WriteFile(config, []byte("acl:\n  enabled: true\n  default_policy: deny\n  tokens:\n    initial_management: "+management+"\n"), 0o600))
	a := startServer(t, "host-1", "", "-config-file", config)
	a.token = management
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		_, err := a.try("GET", "/v1/acl/token/self", nil)
		return err
	})
	a.service("shop", "shop-1", "passing", "")
	a.put("/v1/kv/color", "blue")
	a.put("/v1/acl/token", map[string]any{"SecretID": reader, "Description": "reader", "Policies": []any{map[string]string{"Name": "builtin/global-read-only"}}})

	// Browsers drop requests when a container brings a new network, often several in a row.
	var asked atomic.Int64
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		return r.URL.Path == "/v1/internal/acl/authorize" && asked.Add(1) <= 2 && breakOff(w)
	}), "")
	p.says("Sign in")
	p.fill("ACL token", reader)
	p.clickAndLoad("Sign in")
	p.says("1 of 1 instance on 1 host is healthy")
	checkActions(p, "Read-only here: your token lacks ")
	p.open("access")
	p.says("Signed in with token reader")
	p.clickAndLoad("Sign out")
	p.fill("ACL token", management)
	p.clickAndLoad("Sign in")
	checkActions(p, "")
	testutil.Equal(t, value[bool](p, `location.href.includes("1111-") || document.cookie.includes("1111-") || JSON.stringify(localStorage).includes("1111-")`), false)

	// A token for keys only is one, even if it sees no host. When it is deleted, the page says so.
	a.put("/v1/acl/policy", map[string]any{"Name": "keys", "Rules": `key_prefix "" { policy = "read" }`})
	var made struct{ AccessorID, SecretID string }
	testutil.NoError(t, json.Unmarshal([]byte(a.put("/v1/acl/token", map[string]any{"Policies": []any{map[string]string{"Name": "keys"}}})), &made))
	p.open("access")
	p.clickAndLoad("Sign out")
	p.fill("ACL token", made.SecretID)
	p.clickAndLoad("Sign in")
	p.open("")
	p.says("Your token may see no host: it lacks node:read.")
	p.open("keys/color")
	p.until(`document.querySelector("textarea")?.value === "blue"`)
	_, err := a.try("DELETE", "/v1/acl/token/"+made.AccessorID, nil)
	testutil.NoError(t, err)
	p.says("Your token has expired, was revoked, or is not known here.")

	checkLogin(t, a, p)
}

// checkLogin opens the URLs of `berth ui`, in a tab that shows the UI already and in a new one.
func checkLogin(t *testing.T, a *agent, p *page) {
	readOnly, _ := a.ui()
	p.base = a.url
	p.visit(readOnly)
	p.says("1 of 1 instance on 1 host is healthy")
	testutil.Equal(t, value[bool](p, `navigation.entries().some((e) => e.url.includes("login"))`), false)
	checkActions(p, "This login is read-only.")
	p.open("access")
	p.says("Signed in by berth ui until")
	second := p.newTab("#/access")
	second.says("Signed in by berth ui until")
	second.clickAndLoad("Sign out")
	p.toFront()
	p.says("Not signed in.")
	value[string](p, "location.href = "+quote(readOnly))
	p.says("This login has expired or was used before")
	writing, _ := a.ui("-write")
	value[string](p, "location.href = "+quote(writing))
	p.says("1 of 1 instance on 1 host is healthy")
	checkActions(p, "")
	checkManyActions(a, p)
}

// checkActions visits the screens that have actions. With a hint, each has that once and no
// action. Without one, each has all of its actions.
func checkActions(p *page, hint string) {
	p.t.Helper()
	const buttons = `[...document.querySelectorAll("main :is(button.button, button.act)")]`
	for _, screen := range []struct{ address, content, actions string }{
		{"services/shop", "shop-1", "Drain..., Remove..., Drain"},
		{"hosts/dc1/host-1", "shop-1", "Drain"},
		{"keys/color", "color", "New key..., Save this change, Delete..."},
		{"access", "Policies", "New token..., Delete..."},
	} {
		p.show(screen.address)
		p.says(screen.content)
		want := screen.actions
		if hint != "" {
			want = ""
			p.until(`document.body.innerText.split(` + quote(hint) + `).length === 2`)
		}
		p.until(`[...new Set(` + buttons + `.map((b) => b.innerText))].filter((name) => name !== "Sign out").join(", ") === ` + quote(want))
		p.until(buttons + `.every((b) => !b.disabled || b.innerText === "Save this change")`) // nothing is typed yet
		if screen.address == "keys/color" {
			p.until(fmt.Sprint(`document.querySelector("textarea")?.readOnly === `, hint != ""))
		}
		if hint == "" {
			p.until(`!/This login is read-only|token lacks/.test(document.body.innerText)`)
		}
	}
}

// checkManyActions needs more permissions for one screen than one request may ask about.
func checkManyActions(a *agent, p *page) {
	const services = 70
	for n := range services {
		a.put("/v1/agent/service/register", map[string]any{"Name": fmt.Sprint("many-", n)})
	}
	p.show("")
	p.says(fmt.Sprintf("%d of %[1]d instances", services+1))
	p.show("hosts/dc1/host-1")
	p.until(fmt.Sprint(`document.querySelectorAll("button.act").length === `, services+1))
}
