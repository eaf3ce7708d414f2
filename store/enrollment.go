package store

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/text/plain"
	"berth/store/member"
	"berth/store/transport"
)

// Enrollment is a store's part in `berth init`: it lets hosts with a join token in, describes
// this agent, and gets the token of root's commands.
type Enrollment struct {
	store  *Store
	server *server // nil on a client
	domain string
}

// NewEnrollment opens the server port of s to hosts with a join token. Call it before Run.
// domain is the DNS domain that they are told.
func NewEnrollment(s *Store, domain string) *Enrollment {
	e := &Enrollment{store: s, domain: domain}
	if e.server, _ = s.role.(*server); e.server != nil && s.lan.Encrypted() && !s.isolated {
		mux := http.NewServeMux()
		mux.HandleFunc("POST "+enroll.PathEnroll, e.authorized(e.serveEnroll))
		mux.HandleFunc("POST "+enroll.PathCertify, e.authorized(e.serveCertify))
		mux.HandleFunc("POST "+enroll.PathWithdraw, e.authorized(e.serveWithdraw))
		mux.HandleFunc("POST "+enroll.PathResolve, e.authorized(e.serveResolve))
		mux.HandleFunc("POST "+enroll.PathProbe, enroll.ServeProbe)
		s.trans.Admit(transport.Guests{TLS: e.guestTLS, Handler: e.confirmed(mux)})
	}
	return e
}

var errNoJoinToken = errors.New("no such join token")

// joinToken returns the unexpired ACL token behind a TLS server name, or nil.
func (e *Enrollment) joinToken(serverName string) *berth.ACLToken {
	accessor, _ := jointoken.AccessorOf(serverName)
	_, t := e.store.state().Read().ACLToken(nil, accessor, e.store.cluster.clock.now())
	if t == nil || !jointoken.Is(t.Description, t.Local, t.Expires != 0) {
		return nil
	}
	return t
}

// guestTLS runs for peers that have proved nothing yet, so it reads memory only.
func (e *Enrollment) guestTLS(serverName string) (*tls.Config, error) {
	if _, ok := jointoken.AccessorOf(serverName); !ok {
		return nil, nil
	}
	t := e.joinToken(serverName)
	if t == nil {
		return nil, errNoJoinToken
	}
	issuer := jointoken.Issuer{Cluster: e.store.home.origin(), Accessor: t.AccessorID, SecretID: t.SecretID}
	return issuer.ServerTLS()
}

// confirmed asks the leader about the token: a server that is cut off may have missed its
// revocation.
func (e *Enrollment) confirmed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if e.store.absence != "" || e.store.certs.removed() {
			http.Error(w, "that server is out of its cluster; make a new token with `berth join-token create` on another",
				http.StatusServiceUnavailable)
			return
		}
		var index uint64
		var err error
		if t := e.joinToken(r.TLS.ServerName); t != nil {
			err = e.store.withServer(r.Context(), true, func(ctx context.Context, to peer) (err error) {
				index, err = to.token(ctx, acl.Hash(t.SecretID))
				return err
			})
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

func (e *Enrollment) serveEnroll(w http.ResponseWriter, r *http.Request, host enroll.Request) {
	s := e.server
	out := enroll.Cluster{
		ID: s.home.origin(), Datacenter: s.cfg.Datacenter, PrimaryDatacenter: s.cfg.ACL.Primary,
		Domain: e.domain, ACLMode: e.store.ACLMode(), OwnCertificates: s.cfg.TLS != nil, Now: time.Now(),
		Servers: s.lanServers(), Namesake: e.namesake(host), WANSeeds: s.wanSeeds(host.Datacenter),
	}
	var err error
	if host.Datacenter != s.cfg.Datacenter {
		if out.Founding, err = s.mayFound(r.Context(), host); err != nil {
			http.Error(w, err.Error(), enroll.StatusDenied)
			return
		}
	}
	if roster := s.certs.roster(); roster != nil {
		out.HostCertificates, out.OwnCertificates = true, false
		out.KeyListed, out.KeyRevoked = keyStatus(roster, host)
		out.Ping, _ = enroll.NewPing(s.lan.Keys()[0]) // gossip has validated the key
	} else {
		out.Keys = plain.Each(s.lan.Keys(), base64.StdEncoding.EncodeToString)
		e.logGuest(r, host, "a host with a join token has received the gossip key")
	}
	answerJSON(w, out)
}

// lanServers lists this cluster's servers that have not left.
func (s *server) lanServers() (list []enroll.Server) {
	for _, m := range s.lan.Members() {
		srv, ok := member.ParseServer(m)
		addr, err := netip.ParseAddrPort(srv.Addr)
		if !ok || err != nil || m.Status == berth.MemberLeft || !s.home.includes(srv) {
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

// Status describes this agent. The caller fills in RootCLI.
func (e *Enrollment) Status() enroll.Status {
	s := e.store
	out := enroll.Status{
		Cluster: s.home.origin(), Server: s.cfg.Server, Addr: s.cfg.Net.AdvertiseAddr,
		HasLeader: s.leader() != "", Encrypted: s.lan.Encrypted(), ACLMode: s.ACLMode(),
		Orphaned: !s.cfg.Server && len(s.aliveServers()) == 0, Removed: s.certs.removed(),
	}
	_, node := s.state().Read().Node(nil, s.cfg.NodeName)
	out.Registered = node != nil && node.ID == s.id
	for _, m := range s.lan.Members() {
		if m.Status == berth.MemberLeft {
			continue
		}
		srv, isServer := member.ParseServer(m)
		if isServer {
			out.Servers++
		}
		// Among servers of 0.1.0, which announce no ID, a client does not settle on one.
		if !s.cfg.Server && out.Cluster == "" {
			out.Cluster = clusterid.Origin(srv.Cluster)
		}
		if m.Name == s.cfg.NodeName {
			// A join token names the servers that announce the cluster's ID.
			out.Registered = out.Registered && (!isServer || srv.Cluster == s.home.id())
		} else {
			out.Members = append(out.Members, m.Name)
			out.Clusters = append(out.Clusters, clusterid.Origin(srv.Cluster))
		}
	}
	if e.server != nil {
		e.server.describe(&out)
		e.server.describeFederation(&out)
	}
	return out
}

// describe adds what raft and the state say.
func (s *server) describe(out *enroll.Status) {
	if out.Starting = !s.started.Load(); out.Starting {
		return
	}
	applied := s.ready.Load() // a lone server knows its whole log once it leads
	peers, _ := s.raft.Servers()
	left := len(peers) > 0
	for _, p := range peers {
		if p.ID == s.id {
			left, out.Voter, out.Peers = false, p.Voter, len(peers)-1
		}
	}
	if !left && out.Peers == 0 { // else the other servers have the data
		out.Starting = out.Voter && !applied
		out.UserData = userData(s.state().Whole(), s.cfg)
	}
}
