package check

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"berth"
)

// maxBody is how much of an HTTP answer is read.
const maxBody = 64 << 10

type httpRunner struct {
	def       *berth.CheckDefinition
	method    string
	client    *http.Client
	accepted  map[int]bool // These statuses pass besides 2xx.
	outputMax int
}

// transport keeps no connection, so that each run proves that a new one can be made.
func (r *Runners) transport(def *berth.CheckDefinition, dialer *net.Dialer) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, resolved(def, addr))
		},
		TLSClientConfig:        r.tlsConfig(def),
		DisableKeepAlives:      true,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxBody,
	}
}

func (r *Runners) newHTTP(def *berth.CheckDefinition, confined bool, outputMax int) (Runner, error) {
	u, err := url.ParseRequestURI(def.HTTP)
	const remedy = "write http://HOST:PORT/PATH with special characters %-encoded, or /PATH in the check of a service with a port"
	if err != nil && !strings.ContainsAny(def.HTTP, "@?") { // Otherwise the error would quote a password.
		return nil, fmt.Errorf("check %q: HTTP is not a URL: %w; %s", def.ID, err, remedy)
	}
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") {
		return nil, fmt.Errorf("check %q: HTTP is not a URL: %s", def.ID, remedy)
	}
	h := &httpRunner{def: def, method: cmp.Or(def.Method, http.MethodGet), outputMax: outputMax}
	if h.accepted, err = def.AcceptStatus.Parse(); err != nil {
		return nil, fmt.Errorf("check %q: %w", def.ID, err)
	}
	h.client = &http.Client{
		Transport: r.transport(def, r.dialer(def, confined, u.Host)), CheckRedirect: h.checkRedirect,
		Timeout: cmp.Or(def.Timeout.D(), defaultTimeout),
	}
	return h, nil
}

// checkRedirect follows no redirect whose status is accepted, because a login page is often on another host.
func (h *httpRunner) checkRedirect(req *http.Request, via []*http.Request) error {
	const maxRedirects = 10 // as net/http's default policy
	safe := req.Method == http.MethodGet || req.Method == http.MethodHead
	unsafeAtOtherPort := req.URL.Port() != via[0].URL.Port() && !safe // That may be another service.
	switch {
	case h.def.DisableRedirects, h.accepted[req.Response.StatusCode]:
		return http.ErrUseLastResponse
	case len(via) >= maxRedirects:
		return fmt.Errorf("stopped after %d redirects", maxRedirects)
	case h.def.StayOnHost && (req.URL.Hostname() != via[0].URL.Hostname() || unsafeAtOtherPort):
		return fmt.Errorf("redirect to %s is not followed: it is not the checked host", req.URL.Host)
	}
	return nil
}

func (h *httpRunner) Run(ctx context.Context) Result {
	req, err := http.NewRequestWithContext(ctx, h.method, h.def.HTTP, strings.NewReader(h.def.Body))
	if err != nil {
		return critical("%v", err)
	}
	for k, vs := range h.def.Header {
		for _, v := range vs {
			req.Header.Add(k, v)
		}
	}
	if host := req.Header.Get("Host"); host != "" {
		req.Host = host
	}
	if req.Header.Get("User-Agent") == "" {
		req.Header.Set("User-Agent", "Consul Health Check")
	}
	if req.Header.Get("Accept") == "" {
		req.Header.Set("Accept", "text/plain, text/*, */*")
	}
	resp, err := h.client.Do(req)
	if err != nil {
		return critical("%v", err).orTimeout(ctx, err)
	}
	defer resp.Body.Close()
	body, remark := newTail(h.outputMax), ""
	if _, err := io.Copy(body, io.LimitReader(resp.Body, maxBody)); err != nil {
		remark = " (the body did not end)" // as with an event stream; the status decides
	}
	needsLogin := resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden
	if needsLogin && !h.accepted[resp.StatusCode] && h.def.AcceptName != "" {
		remark += fmt.Sprintf(" (if that is its login, add %d to %s)", resp.StatusCode, h.def.AcceptName)
	}
	r := passing("HTTP %s %s: %s%s Output: %s", h.method, h.def.HTTP, resp.Status, remark, body)
	switch {
	case resp.StatusCode >= 200 && resp.StatusCode <= 299, h.accepted[resp.StatusCode]:
	case resp.StatusCode == http.StatusTooManyRequests:
		r.Status = berth.StatusWarning
	default:
		r.Status = berth.StatusCritical
	}
	return r
}
