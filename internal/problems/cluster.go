package problems

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth"
)

var errNoReport = errors.New("its agent takes part in gossip, but the leader cannot reach it")

// unhealthyAfter keeps a server that misses one heartbeat from being a problem.
const unhealthyAfter = 10 * time.Second

func isServer(m berth.Member) bool { return m.Tags["role"] == "consul" }

func (f *Facts) clusterProblems() []Problem {
	if f.Autopilot == nil {
		return []Problem{f.noLeader()}
	}
	list := slices.Concat(f.divergence(), f.leaderFindings(), f.tolerance())
	if !HasKind(list, KindCluster) { // which names old agents already
		list = append(list, f.mixedVersions()...)
	}
	return list
}

func (f *Facts) noLeader() Problem {
	p := Problem{
		ID: KindNoLeader, Kind: KindNoLeader, Severity: Critical,
		What: "Datacenter " + f.Datacenter + " has no leader: nothing can be registered or written",
		Remedy: "Start the servers that are down: more than half must run and reach each other. " +
			"If they are gone for good or have lost their data, run `berth health` on a server, " +
			`and see "Most servers are lost" in docs/operations.md.`,
	}
	var silent []string
	alive := 0
	for _, m := range f.Members {
		if isServer(m) && m.Status == berth.MemberFailed {
			silent = append(silent, m.Name)
		} else if isServer(m) && m.Status == berth.MemberAlive {
			alive++
		}
	}
	if alive > len(silent) { // then there may well be a leader
		p.What = "An agent of " + f.Datacenter + " reaches no leader, although gossip shows most servers alive"
		p.Remedy = "Check that the servers run, and that all agents reach their port " +
			"(ports.server, 8300 by default). Run `berth health` on each server."
	}
	p.Nodes = sortedSet(append(silent, f.Self))
	p.Why = f.Self + " reaches no leader"
	if len(silent) > 0 {
		p.Why += "; these servers do not answer: " + Names(sortedSet(silent))
	}
	p.Why += ". DNS answers from the last known catalog, and other problems may be missing here"
	return p
}

// Unreachable is the problem of a datacenter whose own list cannot be read.
func Unreachable(datacenter string, cause error, now time.Time) Problem {
	return Problem{
		ID: KindUnreachable, Kind: KindUnreachable, Severity: Critical, Datacenter: datacenter,
		What:   "The problems of datacenter " + datacenter + " cannot be read",
		Why:    excerpt(cause.Error()),
		Remedy: "Run `berth members -wan` here, and `berth doctor` on one of its servers.",
		Since:  now.UTC().Truncate(time.Second),
	}
}

func (f *Facts) divergence() []Problem {
	var names []string
	for _, s := range f.Autopilot.Servers {
		if s.Diverged {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []Problem{{
		ID: KindDiverged, Kind: KindDiverged, Severity: Critical, Nodes: names,
		What: "The servers' data have diverged",
		Why:  "the state hash differs on " + Names(names),
		Remedy: "Restart no server yet. Run `berth operator raft verify`, " +
			`and see "Servers have diverged" in docs/operations.md.`,
	}}
}

// leaderFindings are the cluster conflicts and outdated agents that `berth health` names too.
func (f *Facts) leaderFindings() (list []Problem) {
	for _, text := range f.Autopilot.Problems {
		if strings.Contains(text, "have diverged") {
			continue
		}
		what, why, _ := strings.Cut(text, ": ")
		list = append(list, Problem{
			ID: newID(KindCluster, what), Kind: KindCluster, Severity: Critical,
			What: strings.ToUpper(what[:1]) + what[1:], Why: why,
			Remedy: "Follow the steps above; docs/clusters.md has more.",
		})
	}
	return list
}

// quorum is the state of the servers.
type quorum struct {
	voters    int
	tolerance int
	unhealthy []string // voters
	explained bool     // another problem says why one of them is unhealthy
}

func (f *Facts) quorum() (q quorum) {
	for _, s := range f.Autopilot.Servers {
		if !s.Voter {
			continue
		}
		q.voters++
		explained := s.Diverged || f.isStale(s.Name) || !f.isAlive(s.Name)
		if explained || !s.Healthy && f.Now.Sub(s.StableSince) > unhealthyAfter {
			q.unhealthy = append(q.unhealthy, s.Name)
			q.explained = q.explained || explained
		}
	}
	q.tolerance = max(0, q.voters-len(q.unhealthy)-(q.voters/2+1))
	return q
}

func (f *Facts) isMember(node string) bool {
	return slices.ContainsFunc(f.Members, func(m berth.Member) bool { return m.Name == node })
}

func (f *Facts) isAlive(node string) bool {
	return slices.ContainsFunc(f.Members, func(m berth.Member) bool {
		return m.Name == node && m.Status == berth.MemberAlive
	})
}

// effectOnQuorum continues a sentence about a server that is out.
func (f *Facts) effectOnQuorum(node string) string {
	if f.Autopilot == nil {
		return ""
	}
	q := f.quorum()
	switch {
	case !slices.Contains(q.unhealthy, node):
		return ""
	case q.tolerance == 0:
		return ". It is a server: no failure tolerance is left, and one more failure stops all writes"
	}
	return fmt.Sprintf(". It is a server: the failure tolerance is now %d", q.tolerance)
}

// tolerance reports a cluster that stops with the next failure. A lone server is a choice.
func (f *Facts) tolerance() []Problem {
	q := f.quorum()
	if q.tolerance > 0 || q.explained || q.voters < 2 {
		return nil
	}
	p := Problem{
		ID: KindNoFailureTolerance, Kind: KindNoFailureTolerance, Severity: Warning,
		What:   "Datacenter " + f.Datacenter + " has no failure tolerance",
		Why:    "two servers vote, and writes stop if either fails",
		Remedy: "Add a third server. `berth operator autopilot state` shows the servers.",
	}
	if len(q.unhealthy) > 0 {
		p.Nodes, p.Why = q.unhealthy, "these servers do not keep up: "+Names(q.unhealthy)
		p.Remedy = "Check their disks and network. `berth operator autopilot state` shows the lag."
	}
	return []Problem{p}
}

func (f *Facts) mixedVersions() []Problem {
	byVersion := map[string][]string{}
	for _, m := range f.Members {
		if version, _, _ := strings.Cut(m.Tags["build"], ":"); m.Status == berth.MemberAlive {
			byVersion[version] = append(byVersion[version], m.Name)
		}
	}
	if len(byVersion) < 2 {
		return nil
	}
	p := Problem{
		ID: KindMixedVersions, Kind: KindMixedVersions, Severity: Warning,
		What:   "Datacenter " + f.Datacenter + " runs several versions of berth",
		Remedy: "Finish the upgrade. `berth members` shows each agent's version.",
	}
	var groups []string
	for _, version := range slices.Sorted(maps.Keys(byVersion)) {
		names := sortedSet(byVersion[version])
		groups = append(groups, version+" on "+Names(names))
		p.Nodes = append(p.Nodes, names[:min(len(names), maxNames)]...)
	}
	p.Why = excerpt(strings.Join(groups, "; "))
	return []Problem{p}
}

// minFailedProbes is more than a restart or a busy moment causes. A firewall causes two a second.
const minFailedProbes = 8

// blockedUDP blames the fewest hosts that explain the failed probes: one firewall makes every
// other agent complain.
func (f *Facts) blockedUDP() (list []Problem) {
	failed := map[string]map[string]int{} // in both directions
	count := func(from, to string, n int) {
		if failed[from] == nil {
			failed[from] = map[string]int{}
		}
		failed[from][to] += n
	}
	for node, r := range f.Reports {
		for other, n := range r.NoUDP {
			if f.isAlive(other) {
				count(node, other, n)
				count(other, node, n)
			}
		}
	}
	total := func(node string) (sum int) {
		for _, n := range failed[node] {
			sum += n
		}
		return sum
	}
	for len(failed) > 0 {
		node := slices.MaxFunc(slices.Sorted(maps.Keys(failed)), func(a, b string) int {
			return total(a) - total(b)
		})
		if total(node) < minFailedProbes {
			break
		}
		others := slices.Sorted(maps.Keys(failed[node]))
		delete(failed, node)
		for _, other := range others {
			delete(failed[other], node)
		}
		list = append(list, Problem{
			ID: newID(KindUDPBlocked, node), Kind: KindUDPBlocked, Severity: Warning,
			Node: node, Nodes: others,
			What: "UDP is blocked between " + node + " and other hosts",
			Why:  "gossip with " + Names(others) + " works over TCP only",
			Remedy: "Open the gossip port (ports.serf_lan, 8301 by default) for UDP " +
				"in both directions.",
		})
	}
	return list
}
