package store

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"net/http"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/store/transport"
)

// openTLS chooses the security of the server port: TLS as configured, else mutual TLS with host certificates or with
// those made from the gossip key, else clear text, with a warning if other hosts can reach the ports.
func (c *cluster) openTLS() error {
	c.certs.possible = c.certs.possible && c.lan.Encrypted()
	switch {
	case c.lostCredentials(), c.cfg.Isolated && (c.cfg.TLS != nil || !c.lan.Encrypted() || c.cfg.Gossip.TakeClear):
		return c.isolate()
	case c.cfg.TLS != nil:
		c.tls = c.cfg.TLS
	case c.lan.Encrypted():
		k, err := transport.NewKeyTLS(c.lan.Keys)
		if err != nil {
			return err
		}
		c.tls = hostTLS{&c.certs, k}
	case c.cfg.DataDir != "" && !c.cfg.Net.local():
		c.log.Warn("no encrypt key is set: gossip and the server port are in clear text, and anybody who reaches them can change the catalog")
	}
	return nil
}

// retireGrace is how long requests may still run on connections that were made with a removed key.
const (
	retireLook  = time.Second
	retireGrace = 5 * time.Second
)

// retireKeys closes connections that were made with a key that is no longer in the keyring.
func (c *cluster) retireKeys(ctx context.Context) error {
	k, ok := c.tls.(hostTLS)
	if !ok {
		return nil
	}
	tick := time.NewTicker(retireLook)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if c.certs.roster() != nil {
			c.mendCredentials()
		} else if k.derived.Shrunk() {
			c.trans.Retire(ctx, retireGrace)
		}
	}
}

var errCut = errors.New("link is cut")

// dropDial dials unless drop says that the link is cut; connections die when it is cut later.
func dropDial(drop func(addr string) bool) func(context.Context, string) (net.Conn, error) {
	d := &net.Dialer{}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		for drop(addr) { // packets vanish: no refusal comes back, and TCP tries again
			if backoff.Sleep(ctx, 100*time.Millisecond) != nil {
				return nil, errCut
			}
		}
		c, err := d.DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		return &cutConn{Conn: c, cut: func() bool { return drop(addr) }, closed: make(chan struct{})}, nil
	}
}

// cutConn loses all data while its link is cut, as a partition does.
type cutConn struct {
	net.Conn
	cut    func() bool
	once   sync.Once
	closed chan struct{}
}

// Close ends a Read that waits for the link.
func (c *cutConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// Write loses p while the link is cut.
func (c *cutConn) Write(p []byte) (int, error) {
	if c.cut() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// Read returns nothing while the link is cut.
func (c *cutConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	for n > 0 && c.cut() { // TCP would retransmit after the cut heals
		select {
		case <-c.closed:
			return 0, net.ErrClosed
		case <-time.After(10 * time.Millisecond):
		}
	}
	return n, err
}

// keyringRequest is a keyring operation between servers.
type keyringRequest struct {
	Op, Key   string
	Relay     int
	LocalOnly bool
}

// keyringFile is the file with a pool's keys, or "" when the pool keeps none.
func (c *cluster) keyringFile(file *datadir.Spec) string {
	// The credentials have the keys. With a second copy, a host that loses them would pass for one without certificates.
	if c.cfg.Gossip.NoKeyringFile || c.certs.roster().Enforced() {
		return ""
	}
	return c.dir.join(file.Name)
}

// Keyring runs list, install, use or remove on the LAN pools of all datacenters and on the WAN pool. With localOnly it lists
// only this agent's keys. The response of a pool has the pool's errors.
func (r *router) Keyring(ctx context.Context, op, key string, relay int, localOnly bool) ([]berth.KeyringResponse, error) {
	req := keyringRequest{op, key, relay, localOnly}
	if localOnly && op != "list" {
		return nil, berth.Invalid("local-only can only be used with keyring list")
	}
	if srv, ok := r.role.(*server); ok && op != "list" && r.certs.roster() != nil {
		if err := srv.editRoster(ctx, rosterEdit{Keyring: &req}); err != nil {
			return nil, err
		}
		srv.awaitKeys(ctx)
		return nil, nil
	}
	out := r.keyringHere(req)
	if localOnly || r.wan == nil {
		return out, nil
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, dc := range r.datacenters()[1:] {
		wg.Go(func() {
			var resp berth.KeyringResponse
			err := r.tryDatacenter(dc, func(to remote) error {
				return r.callJSON(ctx, http.MethodPost, to.addr, "/internal/store/keyring", req, &resp, time.Minute)
			})
			if err != nil {
				resp = berth.KeyringResponse{Datacenter: dc, Error: err.Error()}
			}
			mu.Lock()
			out = append(out, resp)
			mu.Unlock()
		})
	}
	wg.Wait()
	return out, nil
}

// keySettle is the time that living members usually need to fetch new keys. A query that is sent earlier may be lost
// on them, and then waits for its timeout.
const keySettle = 300 * time.Millisecond

const keyWait = 3 * time.Second

// awaitKeys waits a little for all living members to have the roster's keys. The others catch up by themselves.
func (s *server) awaitKeys(ctx context.Context) {
	want := s.certs.roster().GossipKeys
	lags := func(pool berth.KeyringResponse) bool {
		missing := func(key string) bool { return pool.Keys[key] != pool.NumNodes }
		return pool.PrimaryKeys[want[0]] != pool.NumNodes || len(pool.Keys) != len(want) || slices.ContainsFunc(want, missing)
	}
	ctx, done := context.WithTimeout(ctx, keyWait)
	go func() { // serf's query cannot be cancelled, and waits 15 s and more for a member that has just died
		defer done()
		for backoff.Sleep(ctx, keySettle) == nil {
			if pools, _ := s.Keyring(ctx, "list", "", 0, false); !slices.ContainsFunc(pools, lags) {
				return
			}
		}
	}()
	<-ctx.Done()
}

// keyringHere runs the operation on the pools that this agent is in.
func (c *cluster) keyringHere(q keyringRequest) []berth.KeyringResponse {
	var out []berth.KeyringResponse
	if c.wan != nil {
		out = append(out, c.wan.Keyring(q.Op, q.Key, q.Relay, q.LocalOnly))
	}
	return append(out, c.lan.Keyring(q.Op, q.Key, q.Relay, q.LocalOnly))
}
