package peersync

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"time"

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
	headerAddress = "X-Berth-Address" // the host's own word, since any member can forge an address in gossip

	requestLimit = 2 * time.Second // without the wait
	maxWait      = 10 * time.Second
)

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
			node, err := x.peers.identify(r.TLS.PeerCertificates) // the roster may have changed since the handshake
			if err != nil {
				http.Error(w, err.Error(), http.StatusForbidden)
				return
			}
			if r.URL.Query().Has("stale") { // then its own changes do not reach the catalog either
				x.callers.Put(node)
			}
			w.Header().Set(headerAddress, x.self.Address)
			mux.ServeHTTP(w, r)
		}),
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	_ = server.Serve(tls.NewListener(x.listener, x.peers.tlsConfig(""))) // it ends with ctx or the pool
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
