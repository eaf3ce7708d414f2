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
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/host/hostnet"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/internal/join/recovery"
)

const (
	dialTimeout = 3 * time.Second
	callTimeout = 15 * time.Second
	maxResponse = 128 << 20 // an inventory names all keys
)

// ErrRefused says that a server was reached, and that TLS with the token's keys failed.
var ErrRefused = errors.New("does not accept this join token")

// Enroll asks the token's servers in turn, until one responds. It changes nothing in the cluster.
// local is this host's address on the way to that server.
func Enroll(ctx context.Context, t jointoken.Token, host Request) (c Cluster, local netip.Addr, err error) {
	err = askInTurn(ctx, t, func(server netip.AddrPort) (err error) {
		c = Cluster{}
		switch local, err = call(ctx, t, server, PathEnroll, host, &c); {
		case err != nil:
			return err
		case c.ID != t.Cluster || len(c.Keys) == 0 && !c.HostCertificates || len(c.Servers) == 0:
			return errors.New("its response is incomplete")
		case host.Datacenter != "" && host.Datacenter != c.Datacenter && c.Founding == nil:
			return errors.New("it cannot add a datacenter: upgrade it to berth 0.3.0 or later")
		}
		return nil
	})
	return c, local, explain(ctx, t, err)
}

// Certify has the cluster list the host, and returns its certificate.
func Certify(ctx context.Context, t jointoken.Token, host Request) (grant hostcert.Grant, err error) {
	err = askInTurn(ctx, t, func(server netip.AddrPort) error {
		_, err := call(ctx, t, server, PathCertify, host, &grant)
		return err
	})
	return grant, explain(ctx, t, err)
}

// Inventory returns the names and hashes of the cluster's data. It is nil for a token that admits only clients, from servers before 0.5.0,
// and above maxResponse.
func Inventory(ctx context.Context, t jointoken.Token) (rows recovery.Inventory) {
	_ = askInTurn(ctx, t, func(server netip.AddrPort) error { // the caller then compares by index alone
		_, err := call(ctx, t, server, PathInventory, struct{}{}, &rows)
		return err
	})
	return rows
}

// Withdraw revokes what Certify has issued for the same request.
func Withdraw(ctx context.Context, t jointoken.Token, host Request) error {
	return askInTurn(ctx, t, func(server netip.AddrPort) error {
		_, err := call(ctx, t, server, PathWithdraw, host, new(struct{}))
		return err
	})
}

// Resolve returns nil if the token's datacenter resolves the names of the host's. Each server that responds must: they
// learn of a new datacenter at different times.
func Resolve(ctx context.Context, t jointoken.Token, host Request) error {
	errs := make([]error, len(t.Servers))
	var asking sync.WaitGroup
	for i, server := range t.Servers {
		asking.Go(func() { _, errs[i] = call(ctx, t, server, PathResolve, host, new(struct{})) })
	}
	asking.Wait()
	failed := func(err error) bool { return hasStatus(err, http.StatusBadGateway) }
	if slices.Contains(errs, nil) && !slices.ContainsFunc(errs, failed) {
		return nil
	}
	return errors.Join(errs...)
}

// statusError is a server's response other than 200.
type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string { return e.text }

func hasStatus(err error, status int) bool {
	var response *statusError
	return errors.As(err, &response) && response.status == status
}

// Denied reports whether a server has accepted the token, and refused the request.
func Denied(err error) bool { return hasStatus(err, StatusDenied) }

func askInTurn(ctx context.Context, t jointoken.Token, ask func(netip.AddrPort) error) error {
	var failures []error
	for _, server := range t.Servers {
		err := ask(server)
		if err == nil || ctx.Err() != nil || Denied(err) {
			return err
		}
		failures = append(failures, fmt.Errorf("%s: %w", server, err))
	}
	return errors.Join(failures...)
}

func explain(ctx context.Context, t jointoken.Token, err error) error {
	const renew = "run `berth join-token create` on a server for a new one"
	switch refused := errors.Is(err, ErrRefused); {
	case err == nil, Denied(err):
		return err
	case ctx.Err() != nil:
		return ctx.Err()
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

func call(ctx context.Context, t jointoken.Token, server netip.AddrPort, path string, in, out any) (netip.Addr, error) {
	return Post(ctx, hostnet.Toward(server.Addr()), t, server.String(), path, in, out)
}

// Post makes one request as a guest, on a connection of its own and never through a proxy.
func Post(ctx context.Context, network hostnet.Network, t jointoken.Token, server, path string, in, out any) (
	local netip.Addr, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	conn, err := connect(ctx, network, t, server)
	if err != nil {
		return local, err
	}
	defer func() { _ = conn.Close() }()
	local = conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	transport := &http.Transport{
		ForceAttemptHTTP2: true,
		DialTLSContext:    func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	body, err := json.Marshal(in)
	if err != nil {
		return local, err
	}
	url := "https://" + server + path
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return local, err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return local, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	switch {
	case err != nil:
		return local, err
	case resp.StatusCode == http.StatusForbidden:
		return local, ErrRefused
	case resp.StatusCode != http.StatusOK:
		return local, &statusError{resp.StatusCode, strings.TrimSpace(string(body))}
	}
	return local, json.Unmarshal(body, out)
}

func connect(ctx context.Context, network hostnet.Network, t jointoken.Token, server string) (*tls.Conn, error) {
	config, err := t.ClientTLS()
	if err != nil {
		return nil, err
	}
	raw, err := hostnet.DialTimeout(ctx, network, server, dialTimeout)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, config)
	if err = conn.HandshakeContext(ctx); err == nil {
		return conn, nil
	}
	_ = raw.Close()
	var alert *net.OpError
	if errors.Is(err, jointoken.ErrWrongPeer) || errors.As(err, &alert) && alert.Op == "remote error" {
		return nil, ErrRefused
	}
	return nil, fmt.Errorf("no TLS connection: %w", err)
}
