package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/testutil"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// soon is the limit of what promises no time: only what hangs exceeds it, however busy the machine is.
const soon = 45 * time.Second

// page is a tab with the web interface of an agent. A script error, or a report of the content policy, fails the test.
type page struct {
	t    testing.TB
	ctx  context.Context
	base string // the agent's address

	mu    sync.Mutex // guards wrong
	wrong []string   // what the browser reports
}

// newPage opens the web interface at a screen, such as "hosts".
func newPage(t testing.TB, base, screen string) *page {
	t.Helper()
	browser, err := chromium()
	testutil.NoError(t, err)
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	p := &page{t: t, ctx: ctx, base: base}
	testutil.NoError(t, chromedp.Listen(ctx, func(event any) {
		p.mu.Lock()
		defer p.mu.Unlock()
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			p.wrong = append(p.wrong, fmt.Sprintf("%s %s", e.ExceptionDetails.Text, e.ExceptionDetails.Exception.Description))
		case *log.EventEntryAdded:
			if e.Entry.Source != "network" { // an agent that is away, or says no, is no error of the page
				p.wrong = append(p.wrong, e.Entry.Text)
			}
		}
	}))
	t.Cleanup(func() {
		cancel()
		p.mu.Lock()
		defer p.mu.Unlock()
		if len(p.wrong) > 0 {
			t.Errorf("the browser reports:\n%s", strings.Join(p.wrong, "\n"))
		}
	})
	p.size(1440, 900)
	p.visit(base + "/ui/#/" + screen)
	p.until(`document.querySelector("main h1")`)
	return p
}

// ignoreReports forgets what the browser reported until now: that it refused what the test tried.
func (p *page) ignoreReports() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wrong = nil
}

// dropped is the error of a request that was waiting when a container changed the machine's network. A user's Chromium
// then loads the page again, but not one that a program controls.
const dropped = "ERR_NETWORK_CHANGED"

// do takes a step, and repeats it for as long as it is dropped.
func (p *page) do(step chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, soon)
	defer cancel()
	for {
		if err := chromedp.Do(ctx, step); err == nil || !strings.Contains(err.Error(), dropped) {
			testutil.NoError(p.t, err)
			return
		}
	}
}

func (p *page) visit(address string) { p.do(chromedp.Navigate(address)) }

func (p *page) size(width, height int64) { p.do(chromedp.EmulateViewport(width, height)) }

// open goes to another screen as a link does.
func (p *page) open(screen string) {
	p.t.Helper()
	value[bool](p, fmt.Sprintf(`location.hash = %s; true`, quote("#/"+screen)))
}

// show is open, and waits until the page has drawn the other screen.
func (p *page) show(screen string) {
	p.t.Helper()
	value[bool](p, `new Promise((done) => {
		const hash = `+quote("#/"+screen)+`
		if (location.hash === hash) done(true)
		addEventListener("hashchange", () => done(true), {once: true})
		location.hash = hash
	})`)
}

// evaluate returns what an expression gives in the page, or an error, also when the page is left meanwhile.
func evaluate[T any](p *page, expression string) (T, error) {
	ctx, cancel := context.WithTimeout(p.ctx, soon)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// value is evaluate where the page stays.
func value[T any](p *page, expression string) T {
	p.t.Helper()
	v, err := evaluate[T](p, expression)
	if err != nil {
		p.t.Fatalf("%s: %v", expression, err)
	}
	return v
}

// until waits until an expression is true in the page, and returns how long that took.
func (p *page) until(expression string) time.Duration {
	p.t.Helper()
	began := time.Now()
	testutil.Eventually(p.t, soon, 10*time.Millisecond, func() error {
		if is, err := evaluate[bool](p, "Boolean(("+expression+"))"); err != nil || !is {
			says, _ := evaluate[string](p, `document.body?.innerText || ""`)
			if strings.Contains(says, dropped) {
				p.do(chromedp.Reload())
			}
			return fmt.Errorf("the page never had %s (%v); it says:\n%s", expression, err, says)
		}
		return nil
	})
	return time.Since(began)
}

// says waits until a user can read a text, and returns how long that took.
func (p *page) says(text string) time.Duration {
	p.t.Helper()
	return p.until(`document.body?.innerText.includes(` + quote(text) + `)`)
}

// press types keys where the focus is; kb has names for those without a letter.
func (p *page) press(keys string) {
	p.t.Helper()
	for _, key := range keys {
		events := kb.Encode(key)
		if len(events) == 3 { // down, letter, up: a page can keep the letter from being typed only if the first has it
			events[0].Text = events[1].Text
			events = []*input.DispatchKeyEventParams{events[0], events[2]}
		}
		for _, e := range events {
			p.do(chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
				_, err := cdp.Call(ctx, tab, input.DispatchKeyEvent, *e)
				return err
			}))
		}
	}
}

// aim returns the middle of the element that find gives. The page may move it before the click
// arrives. A click on anything else then has no effect, and leaves window.missed set.
const aim = `(find) => {
	const element = find()
	if (!element) return {Found: false}
	window.missed = true
	addEventListener("click", (click) => {
		window.missed = !find()?.contains(click.target)
		if (window.missed) {
			click.preventDefault()
			click.stopPropagation()
		}
	}, {capture: true, once: true})
	element.scrollIntoView({block: "nearest"})
	const box = element.getBoundingClientRect()
	return {Found: true, X: box.x + box.width / 2, Y: box.y + box.height / 2}
}`

// click clicks the middle of what a user would take for the button or link of that name.
func (p *page) click(name string) {
	p.t.Helper()
	find := `[...(document.querySelector("dialog[open]") || document).querySelectorAll("a, button, summary")].find((e) => !e.disabled && e.checkVisibility() && e.innerText.trim() === ` + quote(name) + `)`
	testutil.Eventually(p.t, soon, 10*time.Millisecond, func() error {
		p.until(find)
		at := value[struct {
			Found bool
			X, Y  float64
		}](p, "("+aim+")(() => "+find+")")
		if !at.Found {
			return fmt.Errorf("%q has gone again", name)
		}
		p.do(chromedp.MouseClickXY(at.X, at.Y))
		if missed, _ := evaluate[bool](p, `window.missed === true`); missed { // an error: the click has left the page
			return fmt.Errorf("a click on the middle of %q does not reach it", name)
		}
		return nil
	})
}

// clickAndLoad clicks on something that loads the page anew, and waits for the new one.
func (p *page) clickAndLoad(name string) {
	p.t.Helper()
	value[bool](p, `window.old = true`)
	p.click(name)
	p.until(`!window.old && document.querySelector("main")`)
}

// fill types into the field of that name.
func (p *page) fill(name, text string) {
	p.t.Helper()
	p.until(`document.querySelector("[aria-label=" + ` + quote(quote(name)) + ` + "]")`)
	value[bool](p, `document.querySelector("[aria-label=" + `+quote(quote(name))+` + "]").focus(), true`)
	p.press(text)
}

// picture writes what the page shows to BERTH_PICTURES/name.png, when that is set.
func (p *page) picture(name string) {
	p.t.Helper()
	dir := os.Getenv("BERTH_PICTURES")
	if dir == "" {
		return
	}
	time.Sleep(time.Second) // the answers of other hosts come later
	png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	testutil.NoError(p.t, err)
	testutil.NoError(p.t, os.MkdirAll(dir, 0o755))
	testutil.NoError(p.t, os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644))
}

func quote(text string) string {
	b, _ := json.Marshal(text)
	return string(b)
}
