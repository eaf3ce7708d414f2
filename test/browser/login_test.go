package browser

import (
	"net/http"
	"sync/atomic"
	"testing"

	"berth/internal/testkit/testutil"
)

// A browser may take seconds to reload a tab in the background. If that tab learns meanwhile that its login has ended, it
// returns to the bookmark's. That must not undo what the user has done in another tab.
func TestLogin_ASlowTabUndoesNothing(t *testing.T) {
	t.Parallel()
	a := startClosedServer(t)
	_, bookmark := a.ui("-bookmark", "phone")
	writing := func(beside *page) *page {
		_, link := a.ui("-write")
		p := beside.newTab(link)
		p.says(signedIn)
		return p
	}
	for _, c := range []struct {
		name      string
		meanwhile func(*page)
		want      string
	}{
		{"nothing", func(*page) {}, "(ui-bookmark) until"},
		{"a new login", func(p *page) { writing(p) }, "Signed in by berth ui"},
		{"signing out", func(p *page) { p.newTab("#/access").clickAndLoad("Sign out") }, "Get a sign-in link"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newPage(t, a.url, "")
			value[string](p, "location.href = "+quote(bookmark))
			p.says(signedIn)
			value[bool](p, stayBox+`.click(), true`)
			slow := writing(p)
			slow.show("access")
			asSlow := &agent{t: t, url: a.url, token: value[string](slow, `import("./api.js").then((api) => api.token.get())`)}
			value[bool](slow, `navigation.onnavigate = (reload) => reload.preventDefault(), true`)

			c.meanwhile(slow)
			_, err := asSlow.try("DELETE", "/v1/internal/ui/login", nil)
			testutil.NoError(t, err)
			slow.toFront()
			a.service("shop", "shop-1", "passing", "", c.name) // the new tag ends the tab's waiting request
			slow.says("(ui-bookmark) until")

			p.newTab("#/access").says(c.want)
		})
	}
}

// Browsers drop requests when a container brings a new network. The code is no longer in the address then.
func TestLogin_ADroppedRequestDoesNotLoseTheLink(t *testing.T) {
	t.Parallel()
	a := startClosedServer(t)
	var asked atomic.Int64
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		return r.URL.Path == "/v1/internal/ui/login" && asked.Add(1) == 1 && breakOff(w)
	}), "")
	_, link := a.ui("-write")
	value[string](p, "location.href = "+quote(link))
	p.says(signedIn)
}
