//go:build fault

package fault

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"berth/internal/testkit/testutil"
)

// page is the overview of the web UI in Chromium. It reaches its agent through a proxy that signs
// in for it and counts its requests.
type page struct {
	requests atomic.Int64
	waits    atomic.Bool // it has loaded the list of problems, and waits for the next one
	proxy    *http.Server
	browser  *exec.Cmd
}

// openUI returns when the page shows the fleet.
func (a *agents) openUI() *page {
	h, p := a.uiHost, new(page)
	var listener net.Listener
	testutil.NoError(a.t, inNS(h.ns, func() (err error) {
		listener, err = net.Listen("tcp", "127.0.0.1:0")
		return err
	}))
	p.proxy = &http.Server{Handler: &httputil.ReverseProxy{
		Transport: h.http.Transport,
		ErrorLog:  log.New(io.Discard, "", 0), // the end of the browser breaks off requests
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: httpAddr})
			r.Out.Header.Set("X-Consul-Token", h.token)
			p.requests.Add(1)
			if r.In.URL.Path == "/v1/health/problems" && r.In.URL.Query().Has("index") {
				p.waits.Store(true)
			}
		},
	}}
	go p.proxy.Serve(listener) // until close

	p.browser = exec.Command("ip", "netns", "exec", h.ns, "chromium", "--headless", "--no-sandbox",
		"--disable-gpu", "--disable-background-networking", "--no-first-run",
		"--remote-debugging-port=0", // keeps the page open
		"--user-data-dir="+filepath.Join(h.dir, "chromium"), fmt.Sprintf("http://%s/ui/", listener.Addr()))
	p.browser.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testutil.NoError(a.t, p.browser.Start())
	testutil.Eventually(a.t, time.Minute, 100*time.Millisecond, func() error {
		if !p.waits.Load() {
			return fmt.Errorf("the page is not loaded after %d requests", p.requests.Load())
		}
		return nil
	})
	return p
}

func (p *page) close() {
	_ = syscall.Kill(-p.browser.Process.Pid, syscall.SIGKILL)
	_ = p.browser.Wait() // killed
	p.proxy.Close()
}
