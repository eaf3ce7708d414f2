package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth"
)

// unhealthyAfter keeps a server that misses one heartbeat from being a problem.
const unhealthyAfter = 10 * time.Second

// promotedWithin is autopilot's default stabilization time, its interval, and a margin.
const promotedWithin = 30 * time.Second

func isServer(m berth.Member) bool { return m.Tags["role"] == "consul" }

func (f *Facts) clusterProblems() []Problem {
	switch own := f.Reports[f.Self]; {
	case own != nil && HasKind(own.Problems, KindLeft):
		return nil // it has no cluster
	case own != nil && HasKind(own.Problems, KindCertificate) && f.Autopilot == nil:
		return nil // it cannot know whether there is a leader
	case f.Autopilot == nil:
		return []Problem{f.noLeader()}
	}
	list := slices.Concat(f.leaderFindings(), f.tolerance())
	if !HasKind(list, KindCluster) { // which names old agents already
		list = append(list, f.mixedVersions()...)
	}
	return list
}

func (f *Facts) noLeader() Problem {
	var silent, voteless, clients []string
	alive := 0
	for _, m := range f.Members {
		lost := m.Status == berth.MemberFailed || m.Status != berth.MemberLeft && f.Rules.Failed.Has(m.Name)
		switch {
		case isServer(m) && m.Status == berth.MemberAlive && f.Voters != nil && !slices.Contains(f.Voters, m.Tags["id"]):
			voteless = append(voteless, m.Name)
		case isServer(m) && m.Status == berth.MemberAlive: // if only by way of other agents
			alive++
		case isServer(m) && lost:
			silent = append(silent, m.Name)
		case lost:
			clients = append(clients, m.Name)
		}
	}
	for _, n := range f.Nodes { // after a restart, gossip lacks the servers that have not responded since
		ofServer := func(s *berth.ServiceInstance) bool { return s.ID == berth.ConsulServiceID }
		if slices.ContainsFunc(n.Services, ofServer) && !f.isMember(n.Node.Name) {
			silent = append(silent, n.Node.Name)
		}
	}
	kind, why, unwritable := KindNoLeader, f.Self+" reaches no leader", UnwritableServers(f.Members)
	switch {
	case len(unwritable) > 0:
		kind, why = kindUnwritable, why+"; "+WhyUnwritable(unwritable)
	case len(voteless) > 0 && alive <= len(f.Voters)/2:
		kind, why = kindVoteless, why+"; these servers run, but have no vote: "+Names(voteless)
	case alive > len(silent): // then there may well be a leader
		kind = kindCutOff
	}
	p := kind.New(Problem{Datacenter: f.Datacenter, Nodes: sortedSet(slices.Concat(silent, unwritable, []string{f.Self}))})
	p.Why = why
	if len(silent) > 0 {
		p.Why += "; these servers do not answer: " + Names(sortedSet(silent))
	}
	if len(clients) > 0 {
		p.Why += "; these clients do not answer: " + Names(sortedSet(clients))
	}
	if p.Why += ". DNS has the present instances of all hosts that answer"; len(f.Unheard) > 0 {
		p.Why += " but " + Names(sortedSet(f.Unheard)) + ", for which it has the last known ones"
	}
	p.Why += ". Other problems may be missing here"
	return p
}

// leaderFindings lists what the leader's store has found.
func (f *Facts) leaderFindings() (list []Problem) {
	for _, found := range f.Findings {
		if found.Kind == KindDiverged {
			list = append(list, f.divergence()...)
			continue
		}
		if found.Node != "" { // see withAbsentHosts
			continue
		}
		list = append(list, found.ofCluster())
	}
	return list
}

func (f Finding) ofCluster() Problem {
	return f.Kind.New(Problem{What: capitalize(f.What), Why: f.Why, Remedy: f.Remedy}, f.What)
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
	return []Problem{KindDiverged.New(Problem{Nodes: names, Why: "the state hash differs on " + Names(names)})}
}

// Unreachable is the problem of a datacenter whose own list cannot be read.
func Unreachable(datacenter string, primary bool, cause error, now time.Time) Problem {
	kind, since := KindUnreachable, now.UTC().Truncate(time.Second)
	if primary {
		kind = kindPrimaryUnreachable
	}
	return kind.New(Problem{Datacenter: datacenter, Why: excerpt(cause.Error()), Since: since})
}

// withAbsentHosts adds the roster's absent hosts to the catalog's problems, so that each host has one. That of a failed
// host stays.
func (c *catalog) withAbsentHosts(list []Problem) []Problem {
	for _, found := range c.Findings {
		if found.Node == "" {
			continue
		}
		p := found.Kind.New(Problem{Node: found.Node, Why: found.Why, Remedy: found.Remedy}, found.Node)
		switch i := slices.IndexFunc(list, func(other Problem) bool { return other.ID == p.ID }); {
		case i < 0:
			p.markDown(c.takenDown(newCause(inHost, found.Node, "")))
			list = append(list, p)
		case found.Kind == KindTwoClusters:
			list[i].Kind, list[i].Severity, list[i].What, list[i].Why = p.Kind, p.Severity, p.What, p.Why
			fallthrough
		case !c.isMember(found.Node):
			list[i].Remedy = p.Remedy
		}
	}
	return list
}

// quorum is the state of the servers.
type quorum struct {
	voters    int
	tolerance int
	unhealthy []string // voters
	strays    []string // the IDs of voters that belong to no host
	explained bool     // another problem says why one of them is unhealthy
}

func (f *Facts) quorum() (q quorum) {
	for _, s := range f.Autopilot.Servers {
		if !s.Voter {
			continue
		}
		q.voters++
		if s.Name == "" {
			q.strays = append(q.strays, s.ID)
			continue
		}
		explained := s.Diverged || f.isStale(s.Name) || !f.isAlive(s.Name)
		if explained || !s.Healthy && f.Now.Sub(s.StableSince) > unhealthyAfter {
			q.unhealthy = append(q.unhealthy, s.Name)
			q.explained = q.explained || explained
		}
	}
	q.tolerance = max(0, q.voters-len(q.unhealthy)-len(q.strays)-(q.voters/2+1))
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

// awaitsPromotion reports whether a server has joined so recently that autopilot does not let it vote yet.
func (f *Facts) awaitsPromotion() bool {
	return slices.ContainsFunc(f.Autopilot.Servers, func(s berth.ServerHealth) bool {
		return !s.Voter && f.mayVote(s.Name) && f.Now.Sub(s.StableSince) < promotedWithin
	})
}

// mayVote reports whether a server is alive and is not a read replica.
func (f *Facts) mayVote(node string) bool {
	return slices.ContainsFunc(f.Members, func(m berth.Member) bool {
		return m.Name == node && wantsVote(m)
	})
}

// tolerance reports a cluster that stops with the next failure. A lone server is a choice.
func (f *Facts) tolerance() []Problem {
	q := f.quorum()
	if q.tolerance == 0 && len(q.strays) > 0 {
		return []Problem{KindNoFailureTolerance.New(f.strayVote(q.strays[0]))}
	}
	if q.tolerance > 0 || q.explained || q.voters < 2 || len(q.unhealthy) == 0 && f.awaitsPromotion() {
		return nil
	}
	p := KindNoFailureTolerance.New(Problem{Datacenter: f.Datacenter})
	p.Why = "two servers vote, and writes stop if either fails"
	for _, m := range f.Members {
		votes := func(s berth.ServerHealth) bool { return s.Name == m.Name && s.Voter }
		if wantsVote(m) && !slices.ContainsFunc(f.Autopilot.Servers, votes) {
			p.Why += "; this server runs, but has no vote: " + m.Name
			p.Remedy = "The leader gives it a vote once it keeps up. If that takes minutes, run `berth health` there."
		}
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
	p := KindMixedVersions.New(Problem{Datacenter: f.Datacenter})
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

func (f *Facts) blockedUDP() (list []Problem) {
	for node, others := range f.blame(minFailedProbes, func(r *Report) map[string]int { return r.NoUDP }) {
		why := "gossip with " + Names(others) + " works over TCP only"
		list = append(list, KindUDPBlocked.New(Problem{Node: node, Nodes: others, Why: why}, node))
	}
	return list
}

func (f *Facts) blockedTCP() (list []Problem) {
	unreachable := func(r *Report) map[string]int {
		once := map[string]int{}
		for _, node := range r.Unreachable {
			once[node] = 1
		}
		return once
	}
	for node, others := range f.blame(1, unreachable) {
		p := Problem{Node: node, Nodes: others, What: "New connections between " + node + " and " + Names(others) + " fail"}
		p.Why = "gossip has them as alive, but the gossip port does not respond to TCP"
		list = append(list, KindTCPBlocked.New(p, node))
	}
	return list
}

// blame returns the fewest hosts that explain the reported failures, each with the hosts at the other end: one firewall
// makes every other agent complain.
func (f *Facts) blame(atLeast int, failures func(*Report) map[string]int) map[string][]string {
	blamed, unanswered := map[string][]string{}, map[string]int{}
	failed := map[string]map[string]int{} // in both directions
	count := func(from, to string, n int) {
		if failed[from] == nil {
			failed[from] = map[string]int{}
		}
		failed[from][to] += n
	}
	for node, r := range f.Reports {
		for other, n := range failures(r) {
			if its := f.Reports[other]; f.isAlive(other) && (its == nil || !its.noSignOfLife) {
				unanswered[other] += n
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
			return cmp.Or(total(a)-total(b), unanswered[a]-unanswered[b])
		})
		if total(node) < atLeast {
			break
		}
		others := slices.Sorted(maps.Keys(failed[node]))
		delete(failed, node)
		for _, other := range others {
			delete(failed[other], node)
		}
		blamed[node] = others
	}
	return blamed
}
