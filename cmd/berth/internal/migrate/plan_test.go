package migrate

import (
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func emptyCatalog(name string) *catalog {
	return &catalog{name: name, nodes: map[string]*node{}, members: map[string]berth.MemberStatus{}}
}

// withHost adds the host h with the instance web. MemberNone is a node without a member in gossip.
func (c *catalog) withHost(member berth.MemberStatus, agent, web string) *catalog {
	n := newNode(nodeRow{ID: "id", Name: "h", Address: "192.0.2.1"})
	n.checks["serfhealth"] = check{CheckID: berth.NodeHealthCheckID, Status: agent}
	n.instances["web"] = &instance{ID: "web", Name: "web", Port: 80,
		checks: map[string]check{"c": {CheckID: "c", ServiceID: "web", Status: web}}}
	c.nodes["h"] = n
	return c.withMember(member)
}

func (c *catalog) withMember(status berth.MemberStatus) *catalog {
	if status != berth.MemberNone {
		c.members["h"] = status
	}
	return c
}

// describe lists the nodes, and after each its healthy instances.
func describe(want copies) (list []string) {
	for _, n := range inOrder(want) {
		list = append(list, n.Name)
		for _, s := range inOrder(n.instances) {
			if n.healthy(s) {
				list = append(list, n.Name+"/"+s.ID)
			}
		}
	}
	return list
}

const (
	passing  = berth.StatusPassing
	critical = berth.StatusCritical
)

func TestMirrored_NamesOfCopies(t *testing.T) {
	source := func() *catalog { return emptyCatalog(consulName) }
	target := func() *catalog { return emptyCatalog(berthName) }
	running := source().withHost(berth.MemberAlive, passing, passing)
	for name, c := range map[string]struct {
		source, target *catalog
		want           []string
	}{
		"free name":    {running, target(), []string{"h", "h/web"}},
		"failed agent": {source().withHost(berth.MemberFailed, critical, passing), target(), []string{"h"}},
		"member that left the target": {running, target().withMember(berth.MemberLeft),
			[]string{"h", "h-consul", "h-consul/web"}},
		"agent that was killed in the target": {running, target().withHost(berth.MemberFailed, critical, passing),
			[]string{"h-consul", "h-consul/web"}},
		"node restored in the target": {running, target().withHost(berth.MemberNone, passing, passing),
			[]string{"h-consul", "h-consul/web"}},
		"agents of both have the instance": {running, target().withHost(berth.MemberAlive, passing, critical), nil},
		"node restored in the source": {source().withHost(berth.MemberNone, passing, passing),
			target().withHost(berth.MemberAlive, passing, critical), nil},
	} {
		if got := describe(mirrored(c.source, c.target)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestHold_DoesNotTrustInstancesThatPrecedeTheNewAgent(t *testing.T) {
	now := time.Now()
	standIn := newNode(nodeRow{Name: "h-moving", Meta: map[string]string{
		metaOrigin: berthName, metaHoldNode: "h", metaHoldUntil: now.Add(time.Hour).Format(time.RFC3339),
	}})
	step := func(old, next *catalog, after time.Duration) bool {
		next.nodes["h-moving"] = standIn
		now = now.Add(after)
		standIn = makePlan(old, next, false, now).berth["h-moving"]
		return standIn != nil && len(standIn.instances) == 1
	}
	next := func(member berth.MemberStatus, web string) *catalog {
		return emptyCatalog(berthName).withHost(member, passing, web)
	}
	running := emptyCatalog(consulName).withHost(berth.MemberAlive, passing, passing)
	for range 2 {
		testutil.Equal(t, step(running, next(berth.MemberNone, passing), 0), true)
	}
	testutil.Equal(t, standIn.holdReady(), true)

	left := emptyCatalog(consulName).withMember(berth.MemberLeft)
	testutil.Equal(t, step(left, next(berth.MemberAlive, passing), time.Minute), true)
	testutil.Equal(t, step(left, next(berth.MemberAlive, passing), time.Second), true)
	testutil.Equal(t, step(left, next(berth.MemberAlive, critical), time.Minute), true)
	testutil.Equal(t, step(running, next(berth.MemberAlive, passing), 0), true)
	testutil.Equal(t, step(left, next(berth.MemberAlive, passing), 0), false)
}
