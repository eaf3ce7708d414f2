package browser

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"berth/internal/testkit/testutil"
)

const (
	stayBox   = `document.querySelector("input[name=stay]")`
	signedIn  = "1 of 1 instance on 1 host"
	signedOut = "This cluster shows nothing to clients without a token."
)

// newTab opens a tab beside p as a bookmark does: it has no opener, and inherits no sessionStorage.
func (p *page) newTab(fragment string) *page {
	p.t.Helper()
	ctx, cancel := chromedp.NewContext(p.ctx)
	p.t.Cleanup(cancel)
	testutil.NoError(p.t, chromedp.Do(ctx))
	tab := &page{t: p.t, ctx: ctx, base: p.base}
	tab.visit(p.base + "/ui/" + fragment)
	return tab
}

func (p *page) toFront() {
	p.do(chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		_, err := cdp.Call(ctx, tab, cdppage.BringToFront, cdp.Empty{})
		return err
	}))
}

// pictures is picture at the widths of a phone and a desktop.
func (p *page) pictures(name string) {
	p.size(390, 844)
	p.picture(name + "-phone")
	p.size(1440, 900)
	p.picture(name)
}

// inBrowser starts Chromium with a profile, and quits it after visit. Pages of berth.example are no secure context.
func inBrowser(t *testing.T, profile string, a *agent, visit func(*page)) {
	t.Helper()
	ctx, kill, err := startChromium(chromedp.UserDataDir(profile),
		chromedp.Flag("host-resolver-rules", "MAP berth.example 127.0.0.1"), chromedp.Flag("no-proxy-server", true))
	defer kill()
	testutil.NoError(t, err)
	visit(&page{t: t, ctx: ctx, base: strings.Replace(a.url, "127.0.0.1", "berth.example", 1)})
	testutil.NoError(t, chromedp.Cancel(ctx))
}

// startClosedServer is a server that shows nothing without a token.
func startClosedServer(t *testing.T) *agent {
	t.Helper()
	const management = "11111111-1111-1111-1111-111111111111"
	a := startServer(t, "host-1", "", "-config", "{http_config: {allowed_hosts: [berth.example]}, "+
		"acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+management+"}}}")
	a.token = management
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		_, err := a.try("PUT", "/v1/kv/password", "secret")
		return err
	})
	a.service("shop", "shop-1", "passing", "")
	return a
}

// uiFragment is the end of the link of `berth ui`, for a page that reaches the agent at another address.
func (a *agent) uiFragment(args ...string) string {
	a.t.Helper()
	link, _ := a.ui(args...)
	return strings.TrimPrefix(link, a.url+"/ui/")
}

func TestBookmark(t *testing.T) {
	t.Parallel()
	const name = `<img src=x> Ann's <b>phone`
	a, profile := startClosedServer(t), t.TempDir()
	address, advice := a.ui("-bookmark", name)
	_, secret, _ := strings.Cut(address, "#token=")
	link := "#token=" + secret
	accessor := regexp.MustCompile(`-accessor-id (\S+)`).FindStringSubmatch(advice)[1]

	inBrowser(t, profile, a, func(browser *page) {
		waiting := browser.newTab("")
		waiting.says(signedOut)
		p := browser.newTab(link)
		p.says(signedIn)
		p.until(`!isSecureContext && ` + stayBox + `.checked === false`)
		checkOfferToStay(p)
		p.pictures("login-link")
		visible := value[string](p, `location.href + document.cookie + JSON.stringify(localStorage)`)
		testutil.Equal(t, strings.Contains(visible, secret), false)
		checkBookmarksScreens(p, name)
		waiting.toFront()
		waiting.says(signedIn)
		browser.newTab("#token=wrong").says(signedIn)
	})
	inBrowser(t, profile, a, func(browser *page) {
		browser.newTab("").says(signedOut)
		p := browser.newTab(link)
		p.says(signedIn)
		value[bool](p, stayBox+`.click(), true`)
		browser.newTab(link).says(signedIn) // which keeps the choice

		writing := func() {
			p = a.writingBeside(browser)
			p.show("access")
			p.says("Signed in by berth ui")
		}
		writing()
		a.kill() // which ends that login
		a.start()
		p.says("(ui-bookmark) until")
		writing() // and the next browser has the bookmark's login again
	})
	a.kill()
	a.start()
	inBrowser(t, profile, a, func(browser *page) {
		p := browser.newTab("")
		p.says(signedIn)
		browser.newTab("#/access").clickAndLoad("Sign out")
		p.toFront()
		p.says(signedOut)

		p.fill("ACL token", secret)
		value[bool](p, stayBox+`.click(), true`)
		p.clickAndLoad("Sign in")
		p.says(signedIn)
		p.show("access")
		p.until(stayBox + `.checked`)
		p.show("")

		_, err := a.try("DELETE", "/v1/acl/token/"+accessor, nil)
		testutil.NoError(t, err)
		p.says("Your token has expired, was revoked")
		p.says("sudo berth ui -bookmark phone")
		p.pictures("login-revoked")
		browser.newTab("").says("Your token has expired, was revoked")
		browser.newTab(link).says("This link has expired, was revoked")
	})
}

// checkOfferToStay wants the offer below the headline, explained, and within reach without scrolling.
func checkOfferToStay(p *page) {
	p.says("Otherwise the login ends when the browser quits.")
	for _, width := range []int64{390, 1440} {
		p.size(width, 500)
		p.until(`((box) => box.top > document.querySelector("h1").getBoundingClientRect().bottom &&
			document.elementFromPoint(box.x + 5, box.y + 5) === ` + stayBox + `)(` + stayBox + `.getBoundingClientRect())`)
	}
}

func checkBookmarksScreens(p *page, name string) {
	p.says("Everything is healthy")
	for screen, text := range map[string]string{
		"hosts":    "host-1",
		"activity": "shop",
		"cluster":  "leads",
		"keys":     "it lacks key:read",
		"access":   "Bookmark: " + name + " (ui-bookmark) until",
	} {
		p.show(screen)
		p.until(`document.querySelector("main").innerText.includes(` + quote(text) + `)`)
		p.pictures("login-" + screen)
	}
	p.show("services/shop")
	p.says("Read-only here: your token lacks service:write for shop.")
	testutil.Equal(p.t, value[bool](p, `document.querySelector("main").innerText.includes("Drain")`), false)
}
