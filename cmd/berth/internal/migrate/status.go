package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// Report says what has moved and what is left.
type Report struct {
	Nodes       []NodeStatus
	ToConsul    bool     // Consul has copies of berth's nodes
	Mesh        []string // proxies and gateways, which are not mirrored
	Differences []string // between the healthy instances that a cluster has and should have
	Warnings    []string // of what the copies lack
	Partial     bool     // Consul's token may not read every name
}

// NodeStatus is a host or an external node.
type NodeStatus struct {
	Name               string
	InConsul, InBerth  bool
	Instances, Healthy int
	Notes              []string `json:",omitempty"`
}

// Cluster names the cluster that has the node.
func (n NodeStatus) Cluster() string {
	switch {
	case n.InConsul && n.InBerth:
		return "both"
	case n.InConsul:
		return title(consulName)
	}
	return berthName
}

// Summary is the report in one line.
func (r Report) Summary() string {
	const maxNames = 8
	var left []string
	moved := 0
	for _, n := range r.Nodes {
		if n.InConsul {
			left = append(left, n.Name)
		} else {
			moved++
		}
	}
	line := fmt.Sprintf("Nodes in berth: %d. Left in Consul: %d", moved, len(left))
	if len(left) > 0 && len(left) <= maxNames {
		line += " (" + strings.Join(left, ", ") + ")"
	}
	return line
}

// catchUp is how long Status gives a running mirror to repair a difference.
const catchUp = 2 * time.Second

// Status compares the clusters, and changes nothing. If consul is nil, it reports Consul's nodes as
// berth's copies have them.
func Status(ctx context.Context, consul, berth *client.Client) (Report, error) {
	c := newClusters(consul, berth)
	if err := c.berth.checkBerth(ctx); err != nil {
		return Report{}, err
	}
	if consul == nil {
		next, err := c.berth.read(ctx)
		if err != nil {
			return Report{}, err
		}
		return reportOfCopies(next), nil
	}
	for deadline := time.Now().Add(catchUp); ; {
		old, next, err := c.read(ctx)
		if err != nil {
			return Report{}, err
		}
		r := newReport(old, next)
		p := makePlan(old, next, r.ToConsul, time.Now())
		r.Differences = append(externalConflicts(old, next), differences(next, p.berth)...)
		if r.ToConsul {
			r.Differences = append(r.Differences, differences(old, p.consul)...)
		}
		if len(r.Differences) == 0 || time.Now().After(deadline) {
			r.Warnings, r.Partial = c.warnings(ctx, old, next, r.ToConsul)
			return r, nil
		}
		_ = backoff.Sleep(ctx, catchUp/10) // the next read notices the end of ctx
	}
}

func newReport(old, next *catalog) Report {
	r := Report{ToConsul: old.hasCopies(), Mesh: old.mesh}
	all := maps.Clone(old.nodes)
	maps.Copy(all, next.nodes)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if n, ok := nodeStatus(old, next, key, r.ToConsul); ok {
			r.Nodes = append(r.Nodes, n)
		}
	}
	for _, standIn := range next.standIns() {
		r.addHold(standIn)
	}
	return r
}

func reportOfCopies(next *catalog) Report {
	r := newReport(&catalog{name: consulName, nodes: map[string]*node{}}, next)
	for _, n := range inOrder(next.nodes) {
		listed := slices.ContainsFunc(r.Nodes, func(s NodeStatus) bool { return s.Name == n.Name })
		if n.isCopy() && n.Meta[metaOrigin] == consulName && !listed {
			s := NodeStatus{InConsul: true, Notes: []string{"as last mirrored"}}
			s.count(n)
			r.Nodes = append(r.Nodes, s)
		}
	}
	return r
}

func (n *NodeStatus) count(of *node) {
	n.Name, n.Instances = of.Name, len(of.instances)
	for _, s := range of.instances {
		if of.healthy(s) {
			n.Healthy++
		}
	}
}

// nodeStatus places a node where its agent runs, or else where it is registered.
func nodeStatus(old, next *catalog, key string, toConsul bool) (NodeStatus, bool) {
	inConsul, inBerth := old.original(key), next.original(key)
	s := NodeStatus{InConsul: old.alive(key), InBerth: next.alive(key)}
	if !s.InConsul && !s.InBerth {
		_, member := next.members[key]
		s.InConsul, s.InBerth = inConsul != nil, inBerth != nil && (member || !inBerth.hasAgent())
	}
	n := inBerth
	if s.InConsul {
		n = inConsul
	} else if !s.InBerth {
		return s, false // a copy, or what a snapshot brought
	}
	s.count(n)
	_, inOldGossip := old.members[key]
	_, inNewGossip := next.members[key]
	s.note(n.server, "server")
	s.note(n.agentFailed(), "its agent is down")
	s.note(!n.hasAgent(), "external")
	s.note(!n.hasAgent() && !s.InBerth, "moves with the snapshot")
	s.note(!s.InConsul && inOldGossip && toConsul, "run: consul force-leave -prune "+plain.Operand(n.Name))
	s.note(!s.InBerth && inNewGossip, "run: berth force-leave -prune "+plain.Operand(n.Name))
	return s, true
}

func (n *NodeStatus) note(applies bool, text string) {
	if applies {
		n.Notes = append(n.Notes, text)
	}
}

// addHold also lists a host that has left one cluster and is not yet in the other.
func (r *Report) addHold(standIn *node) {
	name := standIn.Meta[metaHoldNode]
	i := slices.IndexFunc(r.Nodes, func(n NodeStatus) bool { return fold(n.Name) == fold(name) })
	if i < 0 {
		i = len(r.Nodes)
		from := standIn.Meta[metaHoldFrom]
		r.Nodes = append(r.Nodes, NodeStatus{
			Name: name, InConsul: from != berthName, InBerth: from == berthName,
			Notes: []string{"in neither cluster yet"},
		})
	}
	note := "held until " + standIn.heldUntil().Local().Format(time.TimeOnly)
	if len(standIn.instances) > 0 {
		note += " for " + standIn.serviceNames()
	}
	r.Nodes[i].note(true, note)
}

// differences compares what clients get from a cluster with what they should get. The names of the
// nodes do not count, because the mirror renames copies with a delay.
func differences(have *catalog, want copies) []string {
	served, due := map[string]bool{}, map[string]bool{}
	for key, n := range have.nodes {
		n.addHealthy(served)
		if own := have.original(key); own != nil {
			own.addHealthy(due)
		}
	}
	for _, n := range want {
		n.addHealthy(due)
	}
	var lines []string
	for text := range due {
		if !served[text] {
			lines = append(lines, fmt.Sprintf("%s lacks %s", title(have.name), text))
		}
	}
	for text := range served {
		if !due[text] {
			lines = append(lines, fmt.Sprintf("%s still has %s", title(have.name), text))
		}
	}
	slices.Sort(lines)
	return lines
}

// externalConflicts finds instances of external nodes that are registered in both clusters, as after
// a restore, and have failed in one. Neither is a copy, so the mirror cannot repair that.
func externalConflicts(old, next *catalog) (lines []string) {
	for _, n := range inOrder(old.nodes) {
		a, b := old.original(fold(n.Name)), next.original(fold(n.Name))
		if a == nil || b == nil || a.hasAgent() || b.hasAgent() {
			continue
		}
		for _, s := range inOrder(a.instances) {
			if twin := b.instances[fold(s.ID)]; twin != nil && a.healthy(s) != b.healthy(twin) {
				lines = append(lines, fmt.Sprintf("%s is healthy in only one cluster: both have the "+
					"external node %s, so deregister that where nothing updates it", a.endpoint(s), n.Name))
			}
		}
	}
	return lines
}

func (n *node) addHealthy(set map[string]bool) {
	for _, s := range n.instances {
		if !n.healthy(s) {
			continue
		}
		text := n.endpoint(s)
		if len(s.Tags) > 0 {
			text += " with the tags " + strings.Join(s.Tags, ",")
		}
		set[text] = true
	}
}
