package browser

import (
	"net/http"
	"sync/atomic"
	"testing"

	"berth/internal/testkit/testutil"
)

// stayingPage is a page of a new browser, which keeps a bookmark's login.
func (a *agent) stayingPage(t *testing.T, bookmark string) *page {
	p := newPage(t, a.url, "")
	value[string](p, "location.href = "+quote(bookmark))
	p.says(signedIn)
	value[bool](p, stayBox+`.click(), true`)
	return p
}

// writingBeside opens the link of `berth ui -write` in a new tab.
func (a *agent) writingBeside(other *page) *page {
	p := other.newTab(a.uiFragment("-write"))
	p.says(signedIn)
	return p
}

// secret is what the page sends as its token.
func (p *page) secret() string {
	return value[string](p, `import("./api.js").then((api) => api.token.get())`)
}

// endLogin ends a login at the agent, and the waiting requests of its tabs.
func (a *agent) endLogin(t *testing.T, secret string) {
	_, err := (&agent{t: t, url: a.url, token: secret}).try("DELETE", "/v1/internal/ui/login", nil)
	testutil.NoError(t, err)
	a.service("shop", "shop-1", "passing", "", t.Name())
}

// A hidden tab asks the agent nothing, so it learns from another tab that the login has ended.
func TestLogin_AHiddenTabReturnsToTheBookmark(t *testing.T) {
	t.Parallel()
	a := startClosedServer(t)
	bookmark := a.uiFragment("-bookmark", "phone")
	hidden := a.writingBeside(a.stayingPage(t, bookmark))
	value[bool](hidden, `window.old = true, Object.defineProperty(document, "hidden", {value: true}),
		document.dispatchEvent(new Event("visibilitychange"))`)
	hidden.newTab("").says(signedIn)

	a.endLogin(t, hidden.secret())
	hidden.until(`!window.old && document.querySelector("main")`)
	hidden.toFront()
	hidden.says(signedIn)
	testutil.Equal(t, "#token="+hidden.secret(), bookmark)
}

// A browser may take seconds to reload a tab in the background. If that tab learns meanwhile that its login has ended, it
// returns to the bookmark's. That must not undo what the user has done in another tab.
func TestLogin_ASlowTabUndoesNothing(t *testing.T) {
	t.Parallel()
	a := startClosedServer(t)
	bookmark := a.uiFragment("-bookmark", "phone")
	for _, c := range []struct {
		name      string
		meanwhile func(*page)
		want      string
	}{
		{"nothing", func(*page) {}, "(ui-bookmark) until"},
		{"a new login", func(p *page) { a.writingBeside(p) }, "Signed in by berth ui"},
		{"signing out", func(p *page) { p.newTab("#/access").clickAndLoad("Sign out") }, "Get a sign-in link"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := a.stayingPage(t, bookmark)
			slow := a.writingBeside(p)
			slow.show("access")
			secret := slow.secret()
			value[bool](slow, `navigation.onnavigate = (reload) => reload.preventDefault(), true`)

			c.meanwhile(slow)
			slow.toFront()
			a.endLogin(t, secret)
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
	value[string](p, "location.href = "+quote(a.uiFragment("-write")))
	p.says(signedIn)
}
