package peersync

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/store/command"
)

// The requests on the gossip port, over mutual TLS.
const (
	// pathOwn returns the host's content. With the version that the caller has, it waits for another one, and returns
	// status 204 if none comes.
	pathOwn = "/v1/own"
	// pathService returns the instances of a service, as the host's DNS has them.
	pathService = "/v1/service"
	// pathWithdrawn returns what the host knows that silent hosts have withdrawn.
	pathWithdrawn = "/v1/withdrawn"

	headerSettled = "X-Berth-Settled"

	requestLimit = 2 * time.Second // without the wait
	maxWait      = 10 * time.Second
)

// peer returns the member of that name if it takes part. Any member can forge an address in gossip, so the catalog's counts.
// That also serves for a host that gossip cannot meet, because one of the two has missed a new key.
func (x *Exchange) peer(name string) (berth.Member, bool) {
	m, listed := x.cfg.Members()[strings.ToLower(name)]
	_, n := x.cfg.State().Read().Node(nil, name)
	switch port := x.cfg.RecordedPort(); {
	case x.isSelf(name):
		return m, false
	case !listed && n != nil && port != 0:
		return berth.Member{Name: n.Name, Addr: n.Address, Port: uint16(port)}, true
	}
	return m, listed && x.cfg.Speaks(m) && (n == nil || net.ParseIP(n.Address).Equal(net.ParseIP(m.Addr)))
}

func (x *Exchange) isSelf(node string) bool { return strings.EqualFold(node, x.cfg.Self.Name) }

// identify returns the node that has these certificates, if that is a peer.
func (x *Exchange) identify(chain []*x509.Certificate) (node string, err error) {
	t := x.cfg.Trust()
	if t == nil || !t.Roster.Enforced() {
		return "", errors.New("this agent's cluster does not enforce host certificates")
	}
	h, err := t.Identify(chain)
	if err != nil {
		return "", err
	}
	if _, ok := x.peer(h.Node); !ok || h.Datacenter != x.cfg.Self.Datacenter {
		return "", fmt.Errorf("the %s %q of %s is not a member here", h.Role(), h.Node, h.Datacenter)
	}
	return h.Node, nil
}

// tlsConfig is for both directions. want is the peer's node, or "" for any.
func (x *Exchange) tlsConfig(want string) *tls.Config {
	own := func() (*tls.Certificate, error) {
		if t := x.cfg.Trust(); t != nil {
			return &t.Chain, nil
		}
		return nil, errors.New("this agent has no host certificate")
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, ClientAuth: tls.RequireAnyClientCert,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own() },
		InsecureSkipVerify:   true, // VerifyConnection does it: certificates name no address
		VerifyConnection:     func(s tls.ConnectionState) error { return x.verify(&s, want) },
	}
}

func (x *Exchange) verify(s *tls.ConnectionState, want string) error {
	node, err := x.identify(s.PeerCertificates)
	if err == nil && want != "" && !strings.EqualFold(node, want) {
		return fmt.Errorf("the certificate is for the node %q", node)
	}
	return err
}

// serve responds to peers until ctx ends. They may read all of it in their replicas too.
func (x *Exchange) serve(ctx context.Context) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+pathOwn, x.serveOwn)
	mux.HandleFunc("GET "+pathService, func(w http.ResponseWriter, r *http.Request) {
		respond(w, x.State().View().Service(r.URL.Query().Get("name")))
	})
	mux.HandleFunc("GET "+pathWithdrawn, func(w http.ResponseWriter, _ *http.Request) { respond(w, x.withdrawals()) })
	server := &http.Server{
		ReadTimeout: time.Minute, ReadHeaderTimeout: 10 * time.Second, WriteTimeout: time.Minute, IdleTimeout: 10 * time.Second,
		ErrorLog:    slog.NewLogLogger(x.cfg.Logger.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return ctx },
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			node, err := x.identify(r.TLS.PeerCertificates) // the roster may have changed since the handshake
			if err != nil {
				http.Error(w, err.Error(), http.StatusForbidden)
				return
			}
			if r.URL.Query().Has("stale") { // then its own changes do not reach the catalog either
				x.callers.Put(node)
			}
			mux.ServeHTTP(w, r)
		}),
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	_ = server.Serve(tls.NewListener(x.cfg.Listener, x.tlsConfig(""))) // it ends with ctx or the pool
}

func (x *Exchange) serveOwn(w http.ResponseWriter, r *http.Request) {
	wait, _ := time.ParseDuration(r.URL.Query().Get("wait")) // 0: none
	ctx, cancel := context.WithTimeout(r.Context(), min(wait, maxWait))
	defer cancel()
	for {
		changed := x.cfg.Agent.WatchEntries()
		contact, _ := x.contact()
		said := x.own.read(contact)
		news := said.Version != r.URL.Query().Get("have")
		if !news && signal.Await(ctx, changed) {
			continue
		}
		if said.settled {
			w.Header().Set(headerSettled, "true")
		}
		if news {
			respond(w, said.content)
		} else {
			w.WriteHeader(http.StatusNoContent)
		}
		return
	}
}

func respond(w http.ResponseWriter, v any) {
	body, err := new(command.Encoder).Borrow(v)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(body) // the caller sees a short body as an error
}
