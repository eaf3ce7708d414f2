package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
	"net/http"
	"slices"
	"time"

	"berth"
	"berth/dnsproxy"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store"
)

// These limits count from the end of the faults.
const (
	servedWithin  = 15 * time.Second // servers search for a lost host every 10 s
	electedWithin = 10 * time.Second
	votesWithin   = 30 * time.Second // autopilot watches a server for 10 s, and promotes every 10 s

	// An election needs four to six fsyncs in a row, so on slow disks most attempts time out.
	slowlyElectedWithin = time.Minute
)

// checkProgress fails unless every host serves every healthy instance soon after the faults. The load goes on.
func (s *schedule) checkProgress(datacenters ...*datacenter) {
	s.endFaults()
	s.note("the faults are over")
	began := time.Now()
	s.within(servedWithin, "serve every healthy instance", func() error {
		for _, dc := range datacenters {
			for _, h := range dc.members {
				if err := servesInstances(h); err != nil {
					return fmt.Errorf("%s: %w", h, err)
				}
			}
		}
		return nil
	})
	s.note("all is served after %v", time.Since(began))
}

func servesInstances(h *host) error {
	ctx, cancel := context.WithTimeout(h.dc.t.Context(), time.Second)
	defer cancel()
	response, err := h.call(ctx, http.MethodGet, "/v1/health/service/web?passing", "")
	if err != nil {
		return fmt.Errorf("?passing: %w", err)
	}
	type entry struct{ Node struct{ Address string } }
	var entries []entry
	testutil.NoError(h.dc.t, json.Unmarshal(response, &entries))
	passing := plain.Each(entries, func(e entry) string { return e.Node.Address })
	shared := h.resolveLive("web")
	for _, m := range h.dc.members {
		err = errors.Join(err,
			holds(slices.Contains(passing, m.IP), "?passing lacks web of "+m.Name),
			holds(slices.Contains(shared, m.IP), "DNS lacks web of "+m.Name),
			holds(slices.Contains(h.resolveLive(m.ownName()), m.IP), "DNS lacks "+m.ownName()))
	}
	return err
}

// resolveLive responds as the daemon's DNS does: with what the hosts have said themselves, and without those that seem dead.
func (h *host) resolveLive(service string) []string {
	t, p, live := h.dc.t, h.process.Load(), store.LiveOf(h.Store)
	if p.liveDNS == nil {
		dns, err := dnsproxy.New(dnsproxy.Config{
			Logger: h.config().Logger, Datacenter: h.dc.name, View: func() dnsproxy.View { return live.View() },
		})
		testutil.NoError(t, err)
		p.liveDNS = dns
	}
	hosts, _ := live.Hosts()
	p.liveDNS.SetHosts(hosts.Failed, hosts.Suspect)
	p.liveDNS.CatalogChanged([]berth.Change{{All: true}})
	r, err := p.liveDNS.Resolve(t.Context(), service+".service.consul", "A")
	testutil.NoError(t, err)
	return plain.Each(r.Answers, func(record berth.DNSRecord) string { return record.Data })
}

// checkMajorities cuts each smallest majority of the servers off from the other servers, one after the other.
func (s *schedule) checkMajorities(dc *datacenter) {
	servers := dc.servers()
	for set := range uint(1) << len(servers) {
		if bits.OnesCount(set) != len(servers)/2+1 {
			continue
		}
		majority := those(servers, func(h *host) bool { return set>>slices.Index(servers, h)&1 == 1 })
		s.within(votesWithin, "give every server its vote", dc.allVote)
		mend := dc.separate(majority, except(servers, majority...))
		s.checkElection(majority)
		mend()
	}
}

// checkElection fails unless one of the servers soon leads and commits a write. They must reach no other server.
func (s *schedule) checkElection(majority []*host) {
	began := time.Now()
	s.within(electedWithin, fmt.Sprint("elect a leader among ", majority), func() error { return s.commits(majority) })
	s.note("%s have a leader after %v", majority, time.Since(began))
}
