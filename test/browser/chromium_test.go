package browser

import (
	"cmp"
	"context"
	"os"
	"slices"
	"sync"

	"github.com/chromedp/chromedp"
)

var chromiumPath = cmp.Or(os.Getenv("CHROMIUM"), "chromium")

// unusedFeatures replaces chromedp's list, whose only current entry is Translate. Even without a display, each window would
// render the two popups of its address bar.
const unusedFeatures = "Translate,WebUIOmniboxPopup,WebUIOmniboxAimPopup"

// startChromium returns the first tab of a new browser, and a function that kills the browser.
func startChromium(options ...chromedp.ExecAllocatorOption) (context.Context, context.CancelFunc, error) {
	common := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(chromiumPath), chromedp.NoSandbox, chromedp.StartTimeout(soon),
		chromedp.Flag("disable-features", unusedFeatures),
	}
	allocator, kill := chromedp.NewExecAllocator(context.Background(),
		slices.Concat(chromedp.DefaultExecAllocatorOptions[:], common, options)...)
	ctx, _ := chromedp.NewContext(allocator)
	return ctx, kill, chromedp.Do(ctx)
}

// chromium is one browser for all tests; each page has a context of its own: its storage and its cookies.
var chromium = sync.OnceValues(func() (context.Context, error) {
	ctx, _, err := startChromium(chromedp.Flag("host-resolver-rules", "MAP rebound.example 127.0.0.1")) // see TestOtherSites
	return ctx, err
})
