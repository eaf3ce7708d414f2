// Package aclcompat keeps ACL records from agents of the release that cannot read them.
package aclcompat

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/problems"
	"berth/store/fsm"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/leader"
	"berth/store/member"
	"berth/store/state"
)

// legacyVersion is what both releases without that tag call themselves. Only one has ACLs.
const legacyVersion = "0.1.0"

const (
	versionsEvery = 2 * time.Second
	versionsIdle  = 10 * time.Second // while no agent has failed a probe
	versionProbes = 64               // at a time
)

// Config is what a Checker reads and calls. It changes none of these.
type Config struct {
	Logger    *slog.Logger
	Self      *identity.Node
	Directory *membership.Directory
	Announcer *membership.Announcer // has the ACL mode that this server wants
	RPC       *rpc.Client           // probes servers

	State      func() *state.Store
	Agents     Agents
	WaitsLimit time.Duration // how long a server waits for a client to connect
}

// Agents finds client agents, which have no port to probe.
type Agents interface {
	// Connected reports whether a client agent waits for requests at any server.
	Connected(ctx context.Context, node string) bool
}

// Checker finds the agents that cannot read ACL records.
type Checker struct {
	log *slog.Logger
	cfg Config

	mu       sync.Mutex      // guards the rest
	capable  map[string]bool // by name: they announce nothing, but have passed a probe
	suspects []string        // failed the last probe
	old      []string        // failed the last two, so they were not just starting
}

// New starts nothing.
func New(cfg Config) *Checker {
	return &Checker{log: cfg.Logger, cfg: cfg}
}

// Unannounced lists the agents that would receive ACL records and do not say that they read them.
// Of those that gossip has not met again since this server's start, only the name is set.
func (v *Checker) Unannounced() []berth.Member {
	var out []berth.Member
	met := map[string]bool{v.cfg.Self.NodeName: true}
	for _, m := range v.cfg.Directory.LAN.Members() {
		met[m.Name] = true
		srv, isServer := member.ParseServer(m)
		receives := m.Status == berth.MemberAlive || isServer && m.Status == berth.MemberFailed
		if receives && srv.ACL == "" && !membership.Understands(m.Tags["features"], membership.FeatureACL) {
			out = append(out, m)
		}
	}
	catalog := v.cfg.State().Read()
	_, nodes := catalog.Nodes(nil)
	for _, n := range nodes {
		if met[n.Name] || n.Meta[berth.MetaNodeVersion] != legacyVersion {
			continue
		}
		if c := catalog.Check(n.Name, berth.NodeHealthCheckID); c != nil && c.Status == berth.StatusPassing {
			out = append(out, berth.Member{Name: n.Name})
		}
	}
	return out
}

// Run probes the agents while ACLs matter, until ctx ends.
func (v *Checker) Run(ctx context.Context) error {
	for {
		changed, before := v.cfg.Directory.LANChanged.Wait(), v.Problem()
		var agents []berth.Member
		pause := versionsIdle
		if v.aclMatters() {
			agents = v.Unannounced()
		}
		if len(v.probe(ctx, agents)) > 0 {
			pause = versionsEvery
		}
		if now := v.Problem(); now.Kind != "" && now != before && ctx.Err() == nil {
			v.log.Error(now.String())
		}
		if backoff.SleepOr(ctx, pause, changed) != nil {
			return nil
		}
	}
}

// probe finds out which of the agents read ACL records, and returns the names of the others.
func (v *Checker) probe(ctx context.Context, agents []berth.Member) (failed []string) {
	v.mu.Lock()
	known := maps.Clone(v.capable)
	v.mu.Unlock()
	passed := make([]bool, len(agents))
	var probes sync.WaitGroup
	slots := make(chan struct{}, versionProbes)
	for i, m := range agents {
		slots <- struct{}{}
		probes.Go(func() {
			passed[i] = known[m.Name] || v.readsACL(ctx, m)
			<-slots
		})
	}
	probes.Wait()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.capable, v.old = map[string]bool{}, nil
	for i, m := range agents {
		if v.capable[m.Name] = passed[i]; passed[i] {
			continue
		}
		failed = append(failed, m.Name)
		if slices.Contains(v.suspects, m.Name) {
			v.old = append(v.old, m.Name)
		}
	}
	v.suspects = failed
	return failed
}

// readsACL tells the two releases of 0.1.0 apart. The one with ACLs also brought requests for other
// agents: its servers have an endpoint for them, and its clients wait for them at a server.
func (v *Checker) readsACL(ctx context.Context, m berth.Member) bool {
	if m.Status != berth.MemberAlive {
		return false
	}
	if srv, ok := member.ParseServer(m); ok {
		return v.cfg.RPC.CallJSON(ctx, http.MethodGet, srv.Addr, "/internal/store/waits", nil, new(bool),
			v.cfg.WaitsLimit+rpc.QuickTimeout) == nil
	}
	return v.cfg.Agents.Connected(ctx, m.Name)
}

// unproven names the agents that are not known to read ACL records.
func (v *Checker) unproven() []string {
	agents := v.Unannounced()
	v.mu.Lock()
	defer v.mu.Unlock()
	var names []string
	for _, m := range agents {
		if !v.capable[m.Name] {
			names = append(names, m.Name)
		}
	}
	return names
}

// CannotReadState reports whether a server would stop at the records in this cluster's log.
func (v *Checker) CannotReadState(name string) bool {
	return v.cfg.State().Read().ACLIndex() > 0 && slices.Contains(v.unproven(), name)
}

// aclMatters reports whether the state has ACL records, or this server's configuration asks for them.
func (v *Checker) aclMatters() bool {
	return v.cfg.State().Read().ACLIndex() > 0 || v.cfg.Announcer.WantedACLMode() != berth.ACLOff
}

// pendingMode returns the mode in force, and whether it enforces nothing while the configuration
// asks for more. A new cluster never waits: it must not be open for a moment.
func (v *Checker) pendingMode() (inForce string, pending bool) {
	now, wanted := v.cfg.State().Read(), v.cfg.Announcer.WantedACLMode()
	inForce = cmp.Or(now.ACLSettings().Mode, berth.ACLOff)
	open := inForce == berth.ACLOff || inForce == berth.ACLDryRun
	return inForce, open && wanted != berth.ACLOff && wanted != inForce && !leader.Undecided(now)
}

// HoldsACL names the agents for whose sake the mode of access control stays as it is.
func (v *Checker) HoldsACL() []string {
	if _, pending := v.pendingMode(); !pending {
		return nil
	}
	return v.unproven()
}

// MayRestore refuses a snapshot that would bring ACL records to agents that cannot read them.
func (v *Checker) MayRestore(ctx context.Context, snapshot io.Reader) error {
	agents := v.Unannounced()
	if len(agents) == 0 {
		return nil
	}
	hasACL := false
	err := fsm.Inspect(snapshot, func(row fsm.Row) { hasACL = hasACL || strings.HasPrefix(row.Kind, "ACL") })
	if err != nil || !hasACL {
		return err
	}
	if old := v.probe(ctx, agents); len(old) > 0 {
		return berth.Rejected("the snapshot has ACL records: " + tooOld(old))
	}
	return nil
}

// Problem names the agents that are too old. Its Kind is "" if there are none.
func (v *Checker) Problem() problems.Finding {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.old) == 0 || !v.aclMatters() {
		return problems.Finding{}
	}
	if inForce, pending := v.pendingMode(); pending {
		return problems.OfCluster("access control is configured but NOT in force, its mode stays "+inForce, tooOld(v.old))
	}
	return problems.OfCluster("some agents cannot enforce ACLs, and get no updates while the servers do", tooOld(v.old))
}

func tooOld(names []string) string {
	return fmt.Sprintf("these agents run a version of berth without ACLs, or do not respond: %s; "+
		"upgrade them, or stop them and run `berth force-leave`", strings.Join(names, ", "))
}
