// Package enrollment is a server's side of `berth init -join`: it lets hosts with a join token in.
package enrollment

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/internal/text/plain"
	"berth/store/internal/credentials"
	"berth/store/internal/fork"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/internal/userdata"
	"berth/store/member"
	"berth/store/state"
	"berth/store/transport"
)

// Config is what enrollment needs. It changes the cluster only through Roster.
type Config struct {
	Logger      *slog.Logger
	Self        *identity.Node
	Directory   *membership.Directory
	RPC         *rpc.Client // its transport takes the connections of new hosts
	Credentials *credentials.Keeper

	Store    Store
	Router   Router
	Roster   Roster
	Forks    *fork.Watcher // its callers are guests too
	UserData userdata.Server
	Domain   string   // of DNS, which new hosts are told
	WANSeeds []string // the addresses in retry_join_wan
	Absent   bool     // this server is out of its cluster

	NeedsVote func(ctx context.Context, id string) bool // as quorum.Rule.Needs
}

// Store is this server's copy of the replicated state, which has the join tokens.
type Store interface {
	State() *state.Store
	Now() int64      // the leader's clock, in Unix nanoseconds
	ACLMode() string // the mode in force
}

// Router sends reads to other servers.
type Router interface {
	// TokenIndex asks the leader for a token; 0: there is none.
	TokenIndex(ctx context.Context, hash string) (index uint64, err error)
	// QueryAt finds instances in a datacenter by the route that DNS takes.
	QueryAt(ctx context.Context, datacenter string, q *berth.ServiceQuery) ([]*berth.HealthEntry, error)
}

// Roster issues and revokes host certificates.
type Roster interface {
	Certify(ctx context.Context, id hostcert.Identity, request []byte) (hostcert.Grant, error)
	Revoke(ctx context.Context, datacenter, node string) error
}

// guests serves hosts that have a join token and are no members yet.
type guests struct {
	log *slog.Logger
	cfg Config
}

// Listen opens the server port to hosts with a join token, if gossip has a key and is open to other agents.
// Call it before the port is served.
func Listen(cfg Config) {
	if !cfg.Directory.LAN.Encrypted() || cfg.Directory.Isolated() {
		return
	}
	e, mux := &guests{log: cfg.Logger, cfg: cfg}, http.NewServeMux()
	mux.HandleFunc("POST "+enroll.PathEnroll, e.authorized(e.serveEnroll))
	mux.HandleFunc("POST "+enroll.PathCertify, e.authorized(e.serveCertify))
	mux.HandleFunc("POST "+enroll.PathWithdraw, e.authorized(e.serveWithdraw))
	mux.HandleFunc("POST "+enroll.PathResolve, e.authorized(e.serveResolve))
	mux.HandleFunc("POST "+enroll.PathInventory, e.serveInventory)
	mux.HandleFunc("POST "+enroll.PathProbe, enroll.ServeProbe)
	all := http.NewServeMux()
	all.Handle("/", e.confirmed(mux))
	all.HandleFunc("POST "+fork.Path, cfg.Forks.Serve)
	cfg.RPC.Transport.Admit(transport.Guests{TLS: e.guestTLS, Handler: all})
}

var errNoJoinToken = errors.New("no such join token")

// joinToken returns the unexpired ACL token behind a TLS server name, or nil.
func (e *guests) joinToken(serverName string) *berth.ACLToken {
	accessor, _ := jointoken.AccessorOf(serverName)
	_, t := e.cfg.Store.State().Read().ACLToken(nil, accessor, e.cfg.Store.Now())
	if t == nil || accessor == fork.Accessor || !jointoken.Is(t.Description, t.Local, t.Expires != 0) {
		return nil
	}
	return t
}

// guestTLS runs for peers that have proved nothing yet, so it reads memory only.
func (e *guests) guestTLS(serverName string) (*tls.Config, error) {
	switch accessor, ok := jointoken.AccessorOf(serverName); {
	case !ok:
		return nil, nil
	case accessor == fork.Accessor:
		return e.cfg.Forks.GuestTLS()
	}
	t := e.joinToken(serverName)
	if t == nil {
		return nil, errNoJoinToken
	}
	issuer := jointoken.Issuer{Cluster: e.cfg.Directory.Home.Origin(), Accessor: t.AccessorID, SecretID: t.SecretID}
	return issuer.ServerTLS()
}

// confirmed asks the leader about the token: a server that is cut off may have missed its
// revocation.
func (e *guests) confirmed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if e.cfg.Absent || e.cfg.Credentials.Revoked() {
			http.Error(w, "that server is out of its cluster; make a new token with `berth join-token create` on another",
				http.StatusServiceUnavailable)
			return
		}
		var index uint64
		var err error
		if t := e.joinToken(r.TLS.ServerName); t != nil {
			index, err = e.cfg.Router.TokenIndex(r.Context(), acl.Hash(t.SecretID))
		}
		switch {
		case err != nil:
			http.Error(w, "it reaches no leader; `berth health` on that server says why",
				http.StatusServiceUnavailable)
		case index == 0:
			http.Error(w, errNoJoinToken.Error(), http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

func (e *guests) serveEnroll(w http.ResponseWriter, r *http.Request, host enroll.Request) {
	out := enroll.Cluster{
		ID: e.cfg.Directory.Home.Origin(), Datacenter: e.cfg.Self.Datacenter, PrimaryDatacenter: e.cfg.Self.Primary,
		History: e.cfg.Directory.Home.ID(), Domain: e.cfg.Domain, ACLMode: e.cfg.Store.ACLMode(),
		OwnCertificates: e.cfg.Credentials.OwnTLS(), Now: time.Now(),
		Servers: e.lanServers(), Namesake: e.namesake(host), WANSeeds: e.wanSeeds(host.Datacenter),
	}
	var err error
	if host.Datacenter != e.cfg.Self.Datacenter {
		if out.Founding, err = e.mayFound(r.Context(), host); err != nil {
			http.Error(w, err.Error(), enroll.StatusDenied)
			return
		}
	}
	if roster := e.cfg.Credentials.Roster(); roster != nil {
		out.HostCertificates, out.OwnCertificates = true, false
		out.KeyListed, out.KeyRevoked = keyStatus(roster, host)
		former, _ := roster.Named(host.Datacenter, host.Node)
		out.NameOfServer = former.Server
		out.NeedsVote = out.KeyListed && e.cfg.NeedsVote(r.Context(), former.NodeID)
		out.Ping, _ = enroll.NewPing(e.cfg.Directory.LAN.Keys()[0]) // gossip has validated the key
	} else {
		out.Keys = plain.Each(e.cfg.Directory.LAN.Keys(), base64.StdEncoding.EncodeToString)
		e.logGuest(r, host, "a host with a join token has received the gossip key")
	}
	rpc.WriteJSON(w, out)
}

// serveInventory needs a token that could get all the data anyway, because short values can be guessed from their hashes.
func (e *guests) serveInventory(w http.ResponseWriter, r *http.Request) {
	if e.clientsOnly(r) {
		http.Error(w, "this join token admits only clients", enroll.StatusDenied)
		return
	}
	rpc.WriteJSON(w, e.cfg.UserData.Inventory(e.cfg.Store.State().Whole()))
}

// lanServers lists this cluster's servers that have not left.
func (e *guests) lanServers() (list []enroll.Server) {
	for _, m := range e.cfg.Directory.LAN.Members() {
		srv, ok := member.ParseServer(m)
		addr, err := netip.ParseAddrPort(srv.Addr)
		if !ok || err != nil || m.Status == berth.MemberLeft || !e.cfg.Directory.Home.Includes(srv) {
			continue
		}
		wan, _ := strconv.ParseUint(srv.WANPort, 10, 16) // none: 0
		list = append(list, enroll.Server{
			Name: m.Name, Alive: m.Status == berth.MemberAlive,
			Addr: addr, LANPort: m.Port, WANPort: uint16(wan),
		})
	}
	return list
}
