package store

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/failover"
	"berth/internal/problems"
	"berth/store/fsm"
	"berth/store/leader"
	"berth/store/member"
)

// What an agent understands, in its gossip tag "features". A new record type or mode gets a name
// here, and is not used until all who would receive it announce that name.
const (
	featureACL       = "acl"
	featureClusterID = "cid"
	featureVerify    = "vfy1" // the number changes with the definition of stateDigest
	featureRecipient = "to"   // raft's requests name their recipient
	featureCerts     = "crt"  // host certificates; only an agent whose configuration allows them says so

	features = featureACL + "," + featureClusterID + "," + featureVerify + "," + featureRecipient + "," + problems.Feature +
		"," + failover.Feature
)

// legacyVersion is what both releases without that tag call themselves. Only one has ACLs.
const legacyVersion = "0.1.0"

const (
	versionsEvery = 2 * time.Second
	versionProbes = 64 // at a time
)

func understands(announced, feature string) bool {
	for name := range strings.SplitSeq(announced, ",") {
		if name == feature {
			return true
		}
	}
	return false
}

// isOlder reports whether gossip knows a server as one whose raft takes no envelopes.
func (c *cluster) isOlder(id string) (older bool) {
	for _, srv := range c.indexed().servers {
		if srv.ID != id {
			continue
		}
		if older = !understands(srv.Features, featureRecipient); srv.Status == berth.MemberAlive {
			break // others with its ID are its former names
		}
	}
	return older
}

// versions finds the agents that cannot read ACL records.
type versions struct {
	*server

	mu       sync.Mutex      // guards the rest
	capable  map[string]bool // by name: they announce nothing, but have passed a probe
	suspects []string        // failed the last probe
	old      []string        // failed the last two, so they were not just starting
}

// unannounced lists the agents that would receive ACL records and do not say that they read them.
// Of those that gossip has not met again since this server's start, only the name is set.
func (s *server) unannounced() []berth.Member {
	var out []berth.Member
	met := map[string]bool{s.cfg.NodeName: true}
	for _, m := range s.lan.Members() {
		met[m.Name] = true
		srv, isServer := member.ParseServer(m)
		receives := m.Status == berth.MemberAlive || isServer && m.Status == berth.MemberFailed
		if receives && srv.ACL == "" && !understands(m.Tags["features"], featureACL) {
			out = append(out, m)
		}
	}
	catalog := s.state().Read()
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

func (v *versions) run(ctx context.Context) error {
	for {
		changed, before := v.changed.members.Wait(), v.problem()
		var agents []berth.Member
		pause := admissionEvery
		if v.aclMatters() {
			agents = v.unannounced()
		}
		if len(v.probe(ctx, agents)) > 0 {
			pause = versionsEvery
		}
		if now := v.problem(); now.Kind != "" && now != before && ctx.Err() == nil {
			v.log.Error(now.String())
		}
		if backoff.SleepOr(ctx, pause, changed) != nil {
			return nil
		}
	}
}

// probe finds out which of the agents read ACL records, and returns the names of the others.
func (v *versions) probe(ctx context.Context, agents []berth.Member) (failed []string) {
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
func (v *versions) readsACL(ctx context.Context, m berth.Member) bool {
	if m.Status != berth.MemberAlive {
		return false
	}
	if srv, ok := member.ParseServer(m); ok {
		return v.callJSON(ctx, http.MethodGet, srv.Addr, "/internal/store/waits", nil, new(bool),
			findLimit+lineageTimeout) == nil
	}
	return v.whereWaits(ctx, target{Node: m.Name}) != ""
}

// unproven names the agents that are not known to read ACL records.
func (v *versions) unproven() []string {
	agents := v.unannounced()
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

// cannotReadState reports whether a server would stop at the records in this cluster's log.
func (v *versions) cannotReadState(name string) bool {
	return v.state().Read().ACLIndex() > 0 && slices.Contains(v.unproven(), name)
}

// aclMatters reports whether the state has ACL records, or this server's configuration asks for them.
func (v *versions) aclMatters() bool {
	return v.state().Read().ACLIndex() > 0 || *v.mode.Load() != berth.ACLOff
}

// pendingMode returns the mode in force, and whether it enforces nothing while the configuration
// asks for more. A new cluster never waits: it must not be open for a moment.
func (v *versions) pendingMode() (inForce string, pending bool) {
	now, wanted := v.state().Read(), *v.mode.Load()
	inForce = cmp.Or(now.ACLSettings().Mode, berth.ACLOff)
	open := inForce == berth.ACLOff || inForce == berth.ACLDryRun
	return inForce, open && wanted != berth.ACLOff && wanted != inForce && !leader.Undecided(now)
}

// holdsACL names the agents for whose sake the mode of access control stays as it is.
func (v *versions) holdsACL() []string {
	if _, pending := v.pendingMode(); !pending {
		return nil
	}
	return v.unproven()
}

// mayRestore refuses a snapshot that would bring ACL records to agents that cannot read them.
func (v *versions) mayRestore(ctx context.Context, snapshot io.Reader) error {
	agents := v.unannounced()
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

func (v *versions) problem() problems.Finding {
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
