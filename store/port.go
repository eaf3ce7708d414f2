package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"time"

	"berth"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/coordinates"
	"berth/store/internal/lag"
	"berth/store/internal/prepared"
	"berth/store/internal/rpc"
)

// localPeer is this server as a peer.
type localPeer struct{ *server }

func (p localPeer) address() string { return p.self.Addr }

// answer gives the body back to a request that runs here after all.
func (p localPeer) answer(_ http.ResponseWriter, r *http.Request, body *replay) (answered bool, err error) {
	body.restore(r)
	return false, nil
}

// maxEntry leaves space for an entry's header. The log on disk writes records of over 64 MiB, but reads them as corrupt.
const maxEntry = 64<<20 - 256

// propose is the only way into the log, so every command has the leader's time, whichever agent made it.
func (p localPeer) propose(ctx context.Context, c command.Command) (command.Result, error) {
	now := p.lockDelays.TimeFor(p.state().Read(), c, p.clock.Local())
	data, err := command.Encode(command.Stamp(c, now))
	if err != nil {
		return command.Result{}, err
	}
	if len(data) > maxEntry && p.cfg.DataDir != "" {
		return command.Result{}, berth.Rejected(fmt.Sprintf("a write of %d bytes exceeds the limit of a raft entry, 64 MiB", len(data)))
	}
	res, err := p.raft.Propose(ctx, data)
	if errors.Is(err, berth.ErrNotLeader) {
		err = rpc.ErrRetry
	}
	return res, err
}

func (p localPeer) renewSession(_ context.Context, id string) (*berth.Session, error) {
	_, x := p.state().Read().Session(nil, id)
	if x == nil {
		return nil, berth.ErrSessionNotFound
	}
	p.duties.Renew(x)
	if !p.duties.MayConfirm(x, p.raft.Verify) {
		return nil, rpc.ErrRetry
	}
	return x, nil
}

// removeServer leaves the leader's own removal to its successor. A leader that lost its term over that entry could neither
// be elected nor vote for a shorter log, so that the other one of two servers would never lead.
func (p localPeer) removeServer(_ context.Context, id string) error {
	if id != p.self.ID || p.raft.Alone() {
		return p.duties.Remove(id)
	}
	if err := p.raft.HandOver(consensus.Server{}); err != nil {
		p.log.Warn("leadership could not be handed over before leaving", "err", err)
	}
	return rpc.ErrRetry
}

func (p localPeer) nodeState(_ context.Context, name string) (*berth.NodeServices, error) {
	return p.state().Read().NodeNamed(name), nil
}

func (p localPeer) token(_ context.Context, hash string) (index uint64, err error) {
	if now := p.state().Read(); now.TokenByHash(hash) != nil {
		return now.ACLIndex(), nil
	}
	return 0, nil
}

func (p localPeer) datacenters(context.Context) ([]string, error) {
	return p.directory.Datacenters(), nil
}

func (p localPeer) updateCoordinate(_ context.Context, c coordinates.Update) error {
	p.coords.Put(c)
	return nil
}

// refused answers "not the leader" to a request for the leader, unless this server leads or is about to. The other agent then
// asks another server.
func (s *server) refused(w http.ResponseWriter, r *http.Request) bool {
	if s.leadsSoon(r.Context()) {
		return false
	}
	s.answerNotLeader(w)
	return true
}

func (s *server) answerNotLeader(w http.ResponseWriter) { rpc.WriteNotLeader(w, s.leader()) }

func (p localPeer) servePropose(w http.ResponseWriter, r *http.Request) {
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, rpc.MaxBody))
	var c command.Command
	if err == nil {
		c, err = readCommand(data)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if err := p.guard(r, c); err != nil {
		rpc.WriteValue(w, rpc.ToResult(command.Result{Err: err}), nil)
		return
	}
	if p.refused(w, r) || p.refusedTwin(w, r) || p.refusedRemoved(w, r) {
		return
	}
	if _, ofCatalog := c.(*command.Catalog); ofCatalog && p.fences.Refused(w, r, r.Header.Get(rpc.HeaderNode)) {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	res, err := p.propose(ctx, c)
	if errors.Is(err, rpc.ErrRetry) {
		p.answerNotLeader(w)
		return
	}
	rpc.WriteValue(w, rpc.ToResult(res), err)
}

// readCommand refuses commands that cannot be applied: in the log they would stop every server.
func readCommand(data []byte) (command.Command, error) {
	c, err := command.Decode(data)
	if err == nil && c.Type() == command.TypeBatch {
		err = errors.New("batches are made by the leader only")
	}
	return c, err
}

func (p localPeer) serveRenew(w http.ResponseWriter, r *http.Request) {
	if p.refused(w, r) {
		return
	}
	x, err := p.renewSession(r.Context(), r.URL.Query().Get("id"))
	if errors.Is(err, rpc.ErrRetry) {
		p.answerNotLeader(w)
		return
	}
	if err != nil {
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, err.Error())
		return
	}
	rpc.WriteJSON(w, x)
}

func (p localPeer) serveLeave(w http.ResponseWriter, r *http.Request) {
	if p.refused(w, r) || p.refusedTwin(w, r) {
		return
	}
	if err := p.removeServer(r.Context(), r.URL.Query().Get("id")); errors.Is(err, rpc.ErrRetry) {
		rpc.WriteNotLeader(w, p.leader())
	} else if err != nil {
		rpc.WriteError(w, err)
	}
}

func (p localPeer) serveNodeState(w http.ResponseWriter, r *http.Request) {
	if p.refused(w, r) {
		return
	}
	p.fences.Renew(w, r.Header.Get(rpc.HeaderNode))
	n, err := p.nodeState(r.Context(), r.URL.Query().Get("name"))
	rpc.WriteValue(w, &wireNode{n}, err)
}

func (p localPeer) serveToken(w http.ResponseWriter, r *http.Request) {
	if p.refused(w, r) {
		return
	}
	index, _ := p.token(r.Context(), r.URL.Query().Get("hash"))
	rpc.WriteJSON(w, index)
}

func (p localPeer) serveQuery(w http.ResponseWriter, r *http.Request) {
	var q wireQuery
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, rpc.MaxBody))
	if err == nil {
		err = rpc.DecodeValue(b, &q)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var out wireQueryResult
	if q.Service != nil {
		out.Result = &berth.QueryResult{Service: q.Service.Service, Datacenter: p.cfg.Datacenter, Nodes: prepared.Instances(p.state().Read(), q.Service, "")}
	} else {
		ip, _ := netip.ParseAddr(q.IP) // none: the client had no address
		out.Result, out.Index, err = p.execute(r.Context(), q.Name, berth.QuerySource{Near: q.Near, Agent: q.Agent, IP: ip}, q.Limit)
		if errors.Is(err, error(prepared.ErrNotFound)) {
			err = nil // an answer without a result
		}
	}
	rpc.WriteValue(w, &out, err)
}

func (p localPeer) serveDatacenters(w http.ResponseWriter, _ *http.Request) {
	rpc.WriteJSON(w, p.directory.Datacenters())
}

func (p localPeer) serveCoordinate(w http.ResponseWriter, r *http.Request) {
	var c coordinates.Update
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&c); err != nil || c.Coord == nil {
		http.Error(w, "coordinate cannot be read", http.StatusBadRequest)
		return
	}
	if err := p.guard(r, &command.Coordinates{Updates: []berth.NodeCoordinate{c.NodeCoordinate}}); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	p.coords.Put(c)
}

// serveKeyring runs an operation of a server of another datacenter on this one's LAN pool.
func (p localPeer) serveKeyring(w http.ResponseWriter, r *http.Request) {
	var q rpc.KeyringRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&q); err != nil {
		http.Error(w, "keyring request cannot be read", http.StatusBadRequest)
		return
	}
	rpc.WriteJSON(w, p.directory.LAN.Keyring(q.Op, q.Key, q.Relay, false))
}

func (p localPeer) serveWho(w http.ResponseWriter, _ *http.Request) {
	who := rpc.Identity{Node: p.cfg.NodeName, ID: p.self.ID, Datacenter: p.cfg.Datacenter, LANPort: p.directory.LAN.Port()}
	if p.directory.WAN != nil {
		who.WANPort = p.directory.WAN.Port()
	}
	who.Starting = !p.started.Load()
	rpc.WriteJSON(w, who)
}

func (p localPeer) serveProgress(w http.ResponseWriter, r *http.Request) {
	progress, behind := p.raft.Progress(), p.lastContact()
	if p.formation.AskedByForeignLeader(r) {
		progress.LastContact = -1
	}
	voters := consensus.Voters(operations(p).members())
	rpc.WriteJSON(w, lag.Status{
		Progress: progress, CommitIndex: p.raft.CommitIndex(), Lag: &behind, Now: p.clock.Local(), Voters: voters,
		Unwritable: progress.LastContact < 0 && p.raft.Unwritable(), // the first half spares most responses a system call
	})
}

func (p localPeer) serveOverdue(w http.ResponseWriter, r *http.Request) {
	var overdue []string
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&overdue); err != nil {
		http.Error(w, "the list of hosts cannot be read", http.StatusBadRequest)
		return
	}
	rpc.WriteJSON(w, p.agree(overdue))
}
