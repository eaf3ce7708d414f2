// Package engine is the registrator's only user of Docker's library. It finds the engine, Docker or Podman, and turns its
// responses and events into plain types. What differs between engines and their versions ends here, as far as it can.
//
// A Connector makes a Client for each connection. Clock converts the engine's timestamps, which have no reliable order.
package engine

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/docker/docker/client"

	"berth/internal/dockerapi"
	"berth/registrator/labels"
)

const (
	connectTimeout = 10 * time.Second // ping, version and info together
	listTimeout    = 15 * time.Second
	inspectTimeout = 5 * time.Second
	pingTimeout    = 3 * time.Second
)

// Client is the client of one connection. Each connection has a new one, since the engine may have been replaced by
// another version.
type Client struct {
	cli    *client.Client
	at     endpoint
	date   atomic.Int64 // Date header of the last answer, unix seconds
	clock  *Clock
	detail bool // keep the inspect object for templates
	podman atomic.Bool

	routings  cache[labels.Routing]
	images    cache[*imageSettings]
	failing   *cache[time.Time] // when an object's server errors began; zero: it has none
	libpodURL string
}

type dateReader struct {
	next http.RoundTripper
	e    *Client
}

func (d dateReader) RoundTrip(req *http.Request) (*http.Response, error) {
	sent := time.Now()
	resp, err := d.next.RoundTrip(req)
	if err == nil {
		if t, perr := http.ParseTime(resp.Header.Get("Date")); perr == nil {
			d.e.date.Store(t.Unix())
			d.e.clock.observe(t, sent)
		}
	}
	return resp, err
}

// newClient finds the engine, and prepares a client; nothing is sent yet.
func newClient(opts *Options) (*Client, error) {
	ep, err := findEndpoint(opts)
	if err != nil {
		return nil, err
	}
	tr := &http.Transport{MaxIdleConns: 16, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute}
	if ep.tls != nil {
		conf, err := ep.tls.load()
		if err != nil {
			return nil, err
		}
		tr.TLSClientConfig = conf
	}
	hc := &http.Client{Transport: tr, CheckRedirect: client.CheckRedirect}
	with := []client.Opt{client.WithHTTPClient(hc), client.WithHost(ep.host)}
	if ep.apiVersion != "" {
		with = append(with, client.WithVersion(ep.apiVersion))
	}
	cli, err := client.NewClientWithOpts(with...)
	if err != nil {
		return nil, fmt.Errorf("docker endpoint %q (from %s): %w", ep.host, ep.from, err)
	}
	switch {
	case opts.Dial != nil:
		tr.DialContext = opts.Dial
	case strings.HasPrefix(ep.host, "tcp:"):
		tr.DialContext = (&net.Dialer{Timeout: 5 * time.Second, KeepAlive: 15 * time.Second}).DialContext
	}
	e := &Client{cli: cli, at: ep, clock: new(Clock), failing: new(cache[time.Time]), libpodURL: libpodURL(ep)}
	hc.Transport = dateReader{tr, e} // replaces the tracing of Docker's library
	return e, nil
}

// RawClient is the client of Docker's library.
type RawClient = client.Client

// NewRawClient returns a client for other parts of the agent. It connects when it is used.
func NewRawClient(opts Options) (*RawClient, error) {
	e, err := newClient(&opts)
	if err != nil {
		return nil, err
	}
	return e.cli, client.WithAPIVersionNegotiation()(e.cli)
}

// Close releases the idle connections.
func (e *Client) Close() { _ = e.cli.Close() }

// Ping returns nil if the engine responds in time.
func (e *Client) Ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	_, err := e.cli.Ping(ctx)
	return err
}

// unanswered reports whether a request got no response.
func unanswered(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || client.IsErrConnectionFailed(err))
}

// transient reports whether a request for optional details is worth repeating, with the whole inspect or handshake.
// Other errors leave the details out: socket proxies deny them, and a corrupt image fails for good.
func (e *Client) transient(ctx context.Context, id string, err error) bool {
	if unanswered(ctx, err) {
		return true
	}
	if dockerapi.Final(err) {
		e.failing.put(id, time.Time{})
		return false
	}
	since, _ := e.failing.get(id)
	if since.IsZero() {
		since = time.Now()
		e.failing.put(id, since)
	}
	return time.Since(since) < dockerapi.ServerErrorWait
}
