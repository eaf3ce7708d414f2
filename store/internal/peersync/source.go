package peersync

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/store/state"
)

// content is what a host has. It never changes. Agents send it in the encoding of the catalog's rows.
type content struct {
	Version  string // "": the host has not said this; see copyRows
	Services []*berth.ServiceInstance
	Checks   []*berth.Check
	Partial  bool // the agent has only just started, and does not know its containers yet
}

// report is a host's response to a request for its instances.
type report struct {
	*content        // nil: as before
	settled  bool   // its replica is current, and since that began the catalog has once had all its instances
	address  string // "" up to release 0.5.0
}

// ownSource makes this host's reports.
type ownSource struct {
	agent   Agent
	address string

	mu      sync.Mutex // guards the rest
	last    content
	settled bool
}

func (o *ownSource) unsettle() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.settled = false
}

// read leaves out the output of passing checks, which may differ at each run.
func (o *ownSource) read(contact Contact) report {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := content{Version: o.last.Version, Partial: o.agent.Awaits(berth.SourceDocker)}
	services, checks := o.agent.Services(), o.agent.Checks()
	remains := map[string]bool{} // an instance that was removed in between lacks its checks, and would seem healthy
	for _, s := range o.agent.Services() {
		remains[s.ID] = true
	}
	for _, s := range services {
		if remains[s.ID] && o.agent.Refusal(s.ID) == "" {
			now.Services = append(now.Services, s)
		}
	}
	for _, c := range checks {
		row := *c
		if row.Status == berth.StatusPassing {
			row.Output = ""
		}
		now.Checks = append(now.Checks, &row)
	}
	if now.Version == "" || !reflect.DeepEqual(now, o.last) {
		now.Version = rand.Text()
	}
	o.last, o.settled = now, contact == Current && (o.settled || o.agent.Written())
	return report{&now, o.settled, o.address}
}

// source is a host of which this agent may know more than its replica. The Exchange's mutex guards it.
type source struct {
	node *berth.Node

	// These are set once, before follow starts. They stay nil for this host, and where hosts cannot ask each other.
	ctx    context.Context
	stop   context.CancelFunc
	client *http.Client

	content      *content  // nil until the host has responded
	address      string    // of its last report
	heard        bool      // the last request has succeeded
	heardAt      time.Time // the last time that one has; zero: not in this run
	failed       bool      // a request has failed
	settledSince time.Time

	recorded     rowsMark  // the newest rows of the node that are no newer than content
	vouchedSince time.Time // see member.Vouches
}

// take reports whether a report is news. now is on the leader's clock.
func (s *source) take(said report, replica *state.Reader, now int64) (news bool) {
	news, s.heard, s.recorded = !s.heard, true, markRows(replica, s.node.Name)
	s.heardAt = time.Now()
	if !said.settled {
		s.settledSince = time.Time{}
	} else if s.settledSince.IsZero() {
		s.settledSince = time.Now()
	}
	if said.content == nil || s.content != nil && said.Version == s.content.Version {
		return news
	}
	s.content = succeed(cmp.Or(s.content, &content{Partial: true}), said.content, now)
	s.address = said.address
	return true
}

// succeed returns next with what only its predecessor knows: since when checks are critical, and the containers that a
// restarting agent has not looked at yet.
func succeed(before, next *content, now int64) *content {
	out := &content{Version: next.Version, Partial: next.Partial && before.Partial}
	out.Services = slices.DeleteFunc(slices.Clone(next.Services), func(s *berth.ServiceInstance) bool { return s == nil })
	kept, since := map[string]bool{}, map[string]int64{}
	for _, s := range before.Services {
		if next.Partial && s.Meta[berth.MetaSource] == berth.SourceDocker {
			out.Services, kept[s.ID] = append(out.Services, s), true
		}
	}
	for _, c := range before.Checks {
		if since[c.CheckID] = c.CriticalSince; kept[c.ServiceID] {
			out.Checks = append(out.Checks, c)
		}
	}
	for _, c := range next.Checks {
		if c == nil {
			continue
		}
		row := *c
		if row.CriticalSince = 0; row.Status == berth.StatusCritical {
			row.CriticalSince = cmp.Or(since[c.CheckID], now)
		}
		out.Checks = append(out.Checks, &row)
	}
	return out
}

func (s *source) nodeContent() state.NodeContent {
	n := state.NodeContent{Node: s.node, Address: s.address, Services: s.content.Services, Checks: s.content.Checks, Alive: s.heard}
	if s.content.Partial {
		n.Awaited = berth.SourceDocker
	}
	return n
}
