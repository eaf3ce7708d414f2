package proxyprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"berth/internal/host/sockets"
	"berth/internal/proxied"
	"berth/registrator/internal/proxylabels"
)

const (
	requestTimeout = 5 * time.Second
	maxHeader      = 64 << 10
	maxBody        = 8 << 10 // that is compared
)

// The errors of a request go into the catalog, so they have nothing that varies, and no path, which may be a secret.
var (
	errForeign     = errors.New("is no address of this host, so berth does not ask there")
	errRefused     = errors.New("refuses connections")
	errUnreachable = errors.New("cannot be reached from its own host")
	errTimeout     = errors.New("does not respond in time")
	errBadGateway  = errors.New("responds with 502, so it does not reach the container")
	errDropped     = errors.New("ends the connection without an HTTP response")
	errTurnedAway  = errors.New("responds with") // one of the refusals

	// With these two, the proxy treats an unknown name otherwise. So it has the route, and the application may be the cause.
	errSlow    = fmt.Errorf("%w", errTimeout)
	errFailing = errors.New("responds with") // 5xx

	errClientCertificate = fmt.Errorf("%w to a client without a certificate", errDropped)
)

// DialOwn is a Prober.Dial that connects only to the addresses of this machine's interfaces.
func DialOwn(ctx context.Context, network, addr string) (net.Conn, error) {
	if at, err := netip.ParseAddrPort(addr); err != nil || !sockets.IsHost(at.Addr()) {
		return nil, errForeign
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// visit sends requests for one path to one target.
type visit struct {
	dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	target proxylabels.Target
	route  proxylabels.Route
	path   string
}

// dropped is the status of a request for an unknown name on which the proxy has hung up.
const dropped = 0

// response is what tells one route from another.
type response struct {
	status   int
	features [4]string // without the name that was asked for
	blank    bool      // an empty 200, which Caddy sends when no route matches
	cert     *x509.Certificate
}

// known asks for the route's name.
func (v visit) known(ctx context.Context) (response, error) {
	name := proxied.Sample(v.route.Host)
	return v.get(ctx, name, name)
}

// unknown asks for a name beside the route's, which a catch-all for the domain would match too. Where the proxy allows it,
// the SNI stays the route's, so that a missing certificate does not hide the response.
func (v visit) unknown(ctx context.Context, label string) (response, error) {
	_, parent, _ := strings.Cut(strings.TrimPrefix(v.route.Host, "*."), ".")
	name := strings.TrimSuffix(label+"."+parent, ".")
	sni := proxied.Sample(v.route.Host)
	if v.route.BySNI() {
		sni = name
	}
	r, err := v.get(ctx, sni, name)
	if r.status == http.StatusMisdirectedRequest {
		r, err = v.get(ctx, name, name)
	}
	if errors.Is(err, errDropped) {
		return response{status: dropped}, nil
	}
	return r, err
}

// get sends one request on a connection of its own. It follows no redirect, and uses no HTTP proxy.
func (v visit) get(ctx context.Context, sni, host string) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := v.connect(ctx)
	if err != nil {
		return response{}, err
	}
	defer func() { _ = conn.Close() }()
	transport := &http.Transport{
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return conn.Conn, nil },
		TLSClientConfig:        conn.tlsConfig(sni),
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: maxHeader,
	}
	req := &http.Request{
		URL:    &url.URL{Scheme: v.target.Scheme(), Host: host, Path: v.path},
		Header: http.Header{"User-Agent": {"berth-proof"}, "Accept": {"text/html,*/*"}},
	}
	resp, err := transport.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return response{}, conn.failure(ctx)
	}
	defer func() { _ = resp.Body.Close() }()
	return read(resp, host), nil
}

// certificate returns the one that the target has for a name. It sends no request.
func (v visit) certificate(ctx context.Context, name string) (*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := v.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	client := tls.Client(conn, conn.tlsConfig(name))
	if client.HandshakeContext(ctx) != nil {
		return nil, conn.failure(ctx)
	}
	return client.ConnectionState().PeerCertificates[0], nil
}

// connection is one to a visit's target.
type connection struct {
	net.Conn
	wantsCertificate atomic.Bool // the target has asked for the client's
}

func (v visit) connect(ctx context.Context) (*connection, error) {
	conn, err := v.dial(ctx, "tcp", v.target.HostPort())
	switch {
	case errors.Is(err, errForeign):
		return nil, errForeign
	case errors.Is(err, syscall.ECONNREFUSED):
		return nil, errRefused
	case err != nil:
		return nil, errUnreachable
	}
	return &connection{Conn: conn}, nil
}

// tlsConfig accepts any certificate; see checkCertificate.
func (c *connection) tlsConfig(sni string) *tls.Config {
	none := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		c.wantsCertificate.Store(true)
		return new(tls.Certificate), nil
	}
	return &tls.Config{ServerName: sni, InsecureSkipVerify: true, GetClientCertificate: none}
}

// failure says why the connection has given no response.
func (c *connection) failure(ctx context.Context) error {
	switch {
	case ctx.Err() != nil:
		return errTimeout
	case c.wantsCertificate.Load():
		return errClientCertificate
	}
	return errDropped
}

func read(resp *http.Response, host string) response {
	raw, _ := io.ReadAll(io.LimitReader(resp.Body, 2*maxBody)) // a stream never ends, and its beginning is enough
	body := strings.ReplaceAll(string(raw), host, "")
	location, _, _ := strings.Cut(strings.ReplaceAll(resp.Header.Get("Location"), host, ""), "?")
	r := response{
		status:   resp.StatusCode,
		features: [...]string{resp.Header.Get("Server"), resp.Header.Get("Content-Type"), location, body[:min(len(body), maxBody)]},
		blank:    resp.StatusCode == http.StatusOK && len(raw) == 0,
	}
	if resp.TLS != nil {
		r.cert = resp.TLS.PeerCertificates[0]
	}
	return r
}
