package browser

import (
	"testing"

	"berth/internal/testkit/testutil"

	"github.com/chromedp/chromedp/kb"
)

// Without a mouse: find a service, drain it, put it back, save a key. Where the focus is can always be seen.
func TestKeyboard(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("shop", "shop-1", "passing", "")
	a.service("shop", "shop-2", "passing", "")
	a.put("/v1/kv/shop/theme", "winter")
	p := newPage(t, a.url, "")
	p.press("/")
	p.press("shop")
	p.press(kb.Enter)
	p.says("2 instances, all healthy")

	p.tabTo("Drain")
	p.press(kb.Enter)
	p.says("1 healthy instance will be left")
	p.tabTo("Why")
	p.press("new kernel")
	p.press(kb.Enter)
	p.says("1 of 2 drained")
	p.says("new kernel")
	p.until(`!document.querySelector("dialog[open]")`) // the catalog can be ahead of the response that closes it
	p.tabTo("Put back")
	p.press(kb.Enter)
	p.says("2 instances, all healthy")

	p.press("g")
	p.press("k")
	p.says("Save this change")
	p.tabTo("Value of shop/theme")
	p.press(kb.End + ", snow")
	p.tabTo("Save this change")
	p.press(kb.Enter)
	p.until(`!document.querySelector(".diff") && document.querySelector("textarea").value === "winter, snow"`)
	stored, err := a.try("GET", "/v1/kv/shop/theme?raw", nil)
	testutil.NoError(t, err)
	testutil.Equal(t, stored, "winter, snow")
}

// tabTo presses Tab until the element with this name has the focus. Each on the way must show that it has it.
func (p *page) tabTo(name string) {
	p.t.Helper()
	p.until(`[...document.querySelectorAll("a, button, input, textarea, select")].some((e) => (e.ariaLabel || e.innerText).trim() === ` + quote(name) + `)`)
	for range 80 {
		p.press(kb.Tab)
		at := value[struct {
			Name string
			Seen bool
		}](p, `(() => { const e = document.activeElement, s = getComputedStyle(e);
			return {Name: (e.ariaLabel || e.innerText || "").trim(), Seen: e === document.body || s.outlineStyle !== "none" && parseFloat(s.outlineWidth) > 0} })()`)
		if !at.Seen {
			p.t.Errorf("nothing shows that %q has the focus", at.Name)
		}
		if at.Name == name {
			return
		}
	}
	p.t.Fatalf("Tab never reaches %q", name)
}
