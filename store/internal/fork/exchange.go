package fork

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
	"time"
	"uuid"

	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/join/recovery"
	"berth/store/internal/rpc"
	"berth/store/internal/userdata"
)

// The sides of a fork may have different authorities, and then refuse each other's certificates. So they meet as guests,
// with the TLS of a join token that both derive from the common part of their IDs. It opens nothing but Path.

const (
	// Path is the endpoint of Serve.
	Path = "/internal/store/fork"

	// Accessor is the ID of that token.
	Accessor = berth.ACLReservedIDs + "f0"

	callTimeout = 3 * time.Second
	maxRequest  = 1 << 20
)

// Server is a server's account of itself. It is both the request and the response.
type Server struct {
	Node, Addr string
	Cluster    string // "" if it is in none
	NoLeader   bool

	// These are only for a server of a forked cluster.
	Counted  bool
	Writes   recovery.Writes // since the two have parted
	Hosts    []string        // alive in its gossip
	Census   userdata.Census // nil from 0.5.0
	Complete bool            // Writes has the deletions, since the other side's census was at hand
}

// describe returns this server's account for another, which may be the zero value.
func (w *Watcher) describe(other Server) Server {
	if !w.isMember() {
		return Server{}
	}
	c := w.cfg
	own := Server{Node: c.Self.NodeName, Addr: c.Self.Addr, Cluster: c.Directory.Home.ID(), NoLeader: !w.cfg.Raft.HasLeader()}
	if own.Counted = w.isForked(other.Cluster); own.Counted {
		own.Writes, own.Census = c.UserData.Written(c.State().Whole(), clusterid.Parted(own.Cluster, other.Cluster).Index, other.Census)
		own.Complete = other.Census != nil
		for _, m := range c.Directory.LAN.Members() {
			if m.Status == berth.MemberAlive {
				own.Hosts = append(own.Hosts, m.Name)
			}
		}
	}
	return own
}

func (w *Watcher) issuer() jointoken.Issuer {
	b := sha256.Sum256([]byte(clusterid.Family(w.cfg.Directory.Home.ID())))
	return jointoken.Issuer{Accessor: Accessor, SecretID: uuid.UUID(b[:16]).String()}
}

// GuestTLS is the configuration for a guest that names Accessor.
func (w *Watcher) GuestTLS() (*tls.Config, error) { return w.issuer().ServerTLS() }

// Serve takes another server's account, and responds with this one's.
func (w *Watcher) Serve(out http.ResponseWriter, r *http.Request) {
	var other Server
	err := json.NewDecoder(http.MaxBytesReader(out, r.Body, maxRequest)).Decode(&other)
	_, port, noPort := net.SplitHostPort(other.Addr)
	if err != nil || noPort != nil {
		http.Error(out, "the request cannot be read", http.StatusBadRequest)
		return
	}
	other.Addr = net.JoinHostPort(hostOf(r.RemoteAddr), port) // a caller speaks only for itself
	rpc.WriteJSON(out, w.note(other))
}

// call exchanges accounts with whichever server is at an address. The counts depend on that server's ID and census, so they
// follow in a second request.
func (w *Watcher) call(ctx context.Context, addr string) error {
	own := w.describe(Server{})
	for range 2 {
		other, err := w.post(ctx, addr, own)
		if err != nil {
			return err
		}
		other.Addr = addr
		if own = w.note(other); !own.Counted {
			break
		}
	}
	return nil
}

func (w *Watcher) post(ctx context.Context, addr string, own Server) (other Server, err error) {
	if !w.cfg.Directory.LAN.Encrypted() { // such a server takes no guests
		err = w.cfg.RPC.CallJSON(ctx, http.MethodPost, addr, Path, own, &other, callTimeout)
		return other, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	token, err := w.issuer().Token(nil, time.Time{})
	if err == nil {
		_, err = enroll.Post(ctx, w.cfg.RPC.Network, token, addr, Path, own, &other)
	}
	return other, err
}
