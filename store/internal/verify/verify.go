// Package verify compares the states of all servers at one index of the log. It only reports.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

const (
	verifyEvery   = time.Minute
	verifyIdle    = time.Hour        // while nothing is written, since a comparison is itself a write to every server's disk
	verifyRetry   = 10 * time.Second // after a mismatch, or when a living server was not compared
	verifyPoll    = 2 * time.Second  // for servers that came or went
	digestTimeout = 30 * time.Second

	// verifyRest times the duration of hashing is the least pause, so that a large state costs at
	// most 1 % of a CPU.
	verifyRest = 100

	// maxMisses is how often in a row a server may respond without its digest. One that is being
	// filled does so once or twice.
	maxMisses = 3
)

var (
	errServerDown   = errors.New("it is not alive in gossip")
	errOtherCluster = errors.New("it has become part of another cluster: see `berth doctor`")
)

// Config is what a Verifier needs.
type Config struct {
	Logger    *slog.Logger
	Self      *identity.Node
	Directory *membership.Directory
	RPC       *rpc.Client // fetches the other servers' digests

	Raft        Raft
	Store       Store
	Checkpoints *Checkpoints // of this server
}

// Raft is the raft configuration of this datacenter.
type Raft interface {
	Servers() (_ []consensus.Server, index uint64)
	ClusterID() string
	CommitIndex() uint64
}

// Store is the replicated state. A Verifier proposes only command.Verify, which changes no row.
type Store interface {
	Propose(context.Context, command.Command) (command.Result, error)
}

// Verifier is the leader loop that compares the servers' states. It only reports.
type Verifier struct {
	log *slog.Logger
	cfg Config

	running  signal.Mutex                      // servers keep one checkpoint only
	diverged atomic.Pointer[map[string]string] // names by ID
	misses   atomic.Pointer[map[string]miss]   // by ID
	hashTime atomic.Int64                      // of this server's last digest
}

// New starts nothing.
func New(cfg Config) *Verifier {
	return &Verifier{log: cfg.Logger, cfg: cfg}
}

// miss counts the comparisons in a row in which a server has responded without its digest.
type miss struct {
	node, why string
	count     int
	since     time.Time
}

// lasts reports whether the server has had the time to catch up. Operators may compare in quick succession.
func (m miss) lasts() bool {
	return m.count >= maxMisses && time.Since(m.since) >= (maxMisses-1)*verifyRetry
}

func missed(s berth.ServerVerification) bool {
	return s.Error != "" && s.Error != errServerDown.Error() && s.Error != errOtherCluster.Error()
}

// Run verifies when this server becomes the leader, when servers change, and periodically.
func (v *Verifier) Run(ctx context.Context) {
	defer v.forget()
	var compared []member.Server
	var due time.Time
	var agreedAt uint64 // the index of the last comparison, if that found no fault
	for {
		servers := v.raftServers()
		idle := v.cfg.Raft.CommitIndex() == agreedAt && time.Since(due) < verifyIdle
		if len(servers) < 2 {
			v.forget()
		} else if time.Now().After(due) && !idle || !slices.Equal(servers, compared) {
			result, err := v.Verify(ctx)
			pause := verifyEvery
			agreedAt = result.Index
			if err != nil || result.Problem != "" || slices.ContainsFunc(result.Servers, missed) {
				pause, agreedAt = verifyRetry, 0
			}
			compared, due = servers, time.Now().Add(max(pause, verifyRest*time.Duration(v.hashTime.Load())))
		}
		if backoff.Sleep(ctx, verifyPoll) != nil {
			return
		}
	}
}

func (v *Verifier) forget() {
	v.diverged.Store(nil)
	v.misses.Store(nil)
}

// raftServers lists raft's members as gossip knows them, by name.
func (v *Verifier) raftServers() []member.Server {
	known := v.cfg.Directory.Servers()
	var out []member.Server
	peers, _ := v.cfg.Raft.Servers()
	for _, p := range peers {
		srv := member.Server{ID: p.ID, Name: p.Addr}
		for _, k := range known {
			if k.ID == p.ID && srv.Status != berth.MemberAlive {
				srv = k
			}
		}
		out = append(out, srv)
	}
	slices.SortFunc(out, func(a, b member.Server) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// Verify compares the states of all servers at one index. Only the leader may call it.
func (v *Verifier) Verify(ctx context.Context) (berth.Verification, error) {
	v.running.Lock()
	defer v.running.Unlock()
	servers := v.raftServers()
	var old []string
	for _, srv := range servers {
		if srv.Status == berth.MemberAlive && !membership.Understands(srv.Features, membership.FeatureVerify) {
			old = append(old, fmt.Sprintf("%s (%s)", srv.Name, srv.Build))
		}
	}
	if len(old) > 0 {
		return berth.Verification{}, berth.Rejected(fmt.Sprintf("these servers cannot compare their "+
			"state with the leader's: %s; run berth %s on all servers", strings.Join(old, ", "), v.cfg.Self.Version))
	}
	res, err := v.cfg.Store.Propose(ctx, &command.Verify{})
	if err != nil {
		return berth.Verification{}, err
	}
	results := make([]berth.ServerVerification, len(servers))
	digests := make([]stateDigest, len(servers))
	errs := make([]error, len(servers))
	var asking sync.WaitGroup
	for i, srv := range servers {
		results[i] = berth.ServerVerification{ID: srv.ID, Node: srv.Name, Leader: srv.ID == v.cfg.Self.ID}
		asking.Go(func() {
			if digests[i], errs[i] = v.digestFrom(ctx, srv, res.Index); errs[i] != nil {
				results[i].Error = errs[i].Error()
			}
		})
	}
	asking.Wait()
	if err := ctx.Err(); err != nil {
		return berth.Verification{}, err
	}
	compareDigests(results, digests)
	v.remember(results)
	v.countMisses(results, errs)
	return berth.Verification{
		ClusterID: v.cfg.Raft.ClusterID(), Index: res.Index, Servers: results, Problem: v.Problem().String(),
	}, nil
}

func (v *Verifier) digestFrom(ctx context.Context, srv member.Server, index uint64) (d stateDigest, err error) {
	switch {
	case srv.ID == v.cfg.Self.ID:
		began := time.Now()
		d, err = v.cfg.Checkpoints.digestAt(ctx, index)
		if err == nil {
			v.hashTime.Store(int64(time.Since(began)))
		}
	case srv.Status != berth.MemberAlive:
		err = errServerDown
	case clusterid.Relate(v.cfg.Raft.ClusterID(), srv.Cluster) != clusterid.Same:
		err = errOtherCluster
	default:
		path := fmt.Sprintf("%s?index=%d", PathDigest, index)
		err = v.cfg.RPC.CallJSON(ctx, http.MethodGet, srv.Addr, path, nil, &d, digestTimeout)
	}
	return d, err
}

// compareDigests completes the results. The reference is the most frequent state; in a tie, the
// leader's.
func compareDigests(results []berth.ServerVerification, digests []stateDigest) {
	count := map[string]int{}
	for i, d := range digests {
		if r := &results[i]; r.Error == "" {
			r.Hash, r.Rows = d.sum(), map[string]int{}
			count[r.Hash]++
			for table, t := range d {
				r.Rows[table] = t.Rows
			}
		}
	}
	reference := 0
	for i, r := range results {
		if lead := count[r.Hash] - count[results[reference].Hash]; lead > 0 || lead == 0 && r.Leader {
			reference = i
		}
	}
	for i, d := range digests {
		if results[i].Error == "" {
			results[i].Differs = d.differences(digests[reference])
		}
	}
}

// remember keeps the verdicts. A server that was not compared keeps its last one.
func (v *Verifier) remember(results []berth.ServerVerification) {
	before, diverged := v.Problem().String(), map[string]string{}
	for _, r := range results {
		if len(r.Differs) > 0 || r.Error != "" && v.HasDiverged(r.ID) {
			diverged[r.ID] = r.Node
		}
	}
	v.diverged.Store(&diverged)
	switch now := v.Problem().String(); now {
	case before:
	case "":
		v.log.Info("the servers have the same state again")
	default:
		v.log.Error(now)
	}
}

// countMisses ignores timeouts and broken connections, which prove nothing about a server's data.
func (v *Verifier) countMisses(results []berth.ServerVerification, errs []error) {
	now := map[string]miss{}
	for i, r := range results {
		if response, ok := errors.AsType[rpc.ResponseError](errs[i]); !ok || response.Status == statusLate {
			continue
		}
		m := miss{since: time.Now()}
		if before := v.misses.Load(); before != nil && (*before)[r.ID].count > 0 {
			m = (*before)[r.ID]
		}
		now[r.ID] = miss{r.Node, r.Error, m.count + 1, m.since}
	}
	v.misses.Store(&now)
}

// NotCompared lists a problem for each server that keeps responding without its digest, by node name.
func (v *Verifier) NotCompared() map[string]problems.Finding {
	out := map[string]problems.Finding{}
	if misses := v.misses.Load(); misses != nil {
		for _, m := range *misses {
			if m.lasts() {
				out[m.node] = problems.OfCluster("the state of server "+m.node+" cannot be compared with the leader's",
					m.why+"; if its disk and network are sound, stop it, "+
						"move the directory raft out of its data_dir, and start it")
			}
		}
	}
	return out
}

// HasDiverged reports whether the server with an ID had another state at its last comparison.
func (v *Verifier) HasDiverged(id string) bool {
	diverged := v.diverged.Load()
	return diverged != nil && (*diverged)[id] != ""
}

// Problem names the servers that have diverged. Its Kind is "" if there are none.
func (v *Verifier) Problem() problems.Finding {
	diverged := v.diverged.Load()
	if diverged == nil || len(*diverged) == 0 {
		return problems.Finding{}
	}
	return problems.Finding{
		Kind: problems.KindDiverged, What: "the servers' data have diverged",
		Why: "mismatch on " + strings.Join(slices.Sorted(maps.Values(*diverged)), ", "),
		Remedy: "Any server may be the one with the right data. Restart none yet: see `berth operator raft verify`, " +
			"run `berth snapshot save -stale FILE` on each server, then `berth snapshot restore` the right one",
	}
}
