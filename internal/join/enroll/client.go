package enroll

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"berth/internal/join/jointoken"
)

const (
	dialTimeout = 3 * time.Second
	callTimeout = 15 * time.Second
	maxResponse = 1 << 20
)

// ErrRefused says that a server was reached, and that TLS with the token's keys failed.
var ErrRefused = errors.New("does not accept this join token")

// Enroll asks the token's servers in turn, until one responds. It changes nothing in the cluster.
// local is this host's address on the way to that server.
func Enroll(ctx context.Context, t jointoken.Token, node string) (
	c Cluster, local netip.Addr, err error) {
	var failures []error
	for _, server := range t.Servers {
		local, err = call(ctx, t, server, PathEnroll, Request{Node: node}, &c)
		switch {
		case ctx.Err() != nil:
			return c, local, ctx.Err()
		case err == nil && (c.ID != t.Cluster || len(c.Keys) == 0 || len(c.Servers) == 0):
			err = errors.New("its response is incomplete")
		case err == nil:
			return c, local, nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", server, err))
	}
	return c, local, explain(t, errors.Join(failures...))
}

func explain(t jointoken.Token, err error) error {
	const renew = "run `berth join-token create` on a server for a new one"
	switch refused := errors.Is(err, ErrRefused); {
	case refused && time.Now().After(t.Expires):
		return fmt.Errorf("the join token expired at %s: %s\n%w",
			t.Expires.UTC().Format("2006-01-02 15:04 MST"), renew, err)
	case refused:
		return fmt.Errorf("the join token was revoked or has expired, or these are not its "+
			"cluster's servers, or they run an older berth: %s\n%w", renew, err)
	case errors.As(err, new(*net.OpError)):
		return fmt.Errorf("no server of the join token can be reached: check that berth runs there "+
			"and that firewalls let this host reach %d/tcp; if those servers are gone, %s\n%w",
			t.Servers[0].Port(), renew, err)
	}
	return fmt.Errorf("no server can enrol this host now\n%w", err)
}

// call makes one request on a connection of its own, never through a proxy.
func call(ctx context.Context, t jointoken.Token, server netip.AddrPort, path string, in, out any) (
	local netip.Addr, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	conn, err := connect(ctx, t, server)
	if err != nil {
		return local, err
	}
	defer conn.Close()
	local = conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	transport := &http.Transport{
		ForceAttemptHTTP2: true,
		DialTLSContext:    func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	body, err := json.Marshal(in)
	if err != nil {
		return local, err
	}
	url := "https://" + server.String() + path
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return local, err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return local, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	switch {
	case err != nil:
		return local, err
	case resp.StatusCode == http.StatusForbidden:
		return local, ErrRefused
	case resp.StatusCode != http.StatusOK:
		return local, errors.New(strings.TrimSpace(string(body)))
	}
	return local, json.Unmarshal(body, out)
}

func connect(ctx context.Context, t jointoken.Token, server netip.AddrPort) (*tls.Conn, error) {
	config, err := t.ClientTLS()
	if err != nil {
		return nil, err
	}
	raw, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", server.String())
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, config)
	if err = conn.HandshakeContext(ctx); err == nil {
		return conn, nil
	}
	raw.Close()
	var alert *net.OpError
	if errors.Is(err, jointoken.ErrWrongPeer) || errors.As(err, &alert) && alert.Op == "remote error" {
		return nil, ErrRefused
	}
	return nil, fmt.Errorf("no TLS connection: %w", err)
}
