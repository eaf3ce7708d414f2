package problems

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// Hosts renew an unchanged report at an interval that grows with their number.
	renewalPerHost = 200 * time.Millisecond
	minRenewal     = 5 * time.Second
	maxRenewal     = 30 * time.Second
	renewalGrace   = 2 * time.Second

	reportTimeout  = 2 * time.Second
	reportRequests = 64 // at a time
)

// hostReports has the last report of each host, pushed or polled. It is safe for concurrent use.
type hostReports struct {
	agents  Agents
	accepts func(ctx context.Context, node string) bool
	changed func()

	mu    sync.Mutex
	hosts map[string]hostReport // by lower-case node
}

type hostReport struct {
	report Report
	digest string // of a pushed report
	heard  time.Time
	due    time.Time // of the renewal, or of the first poll that failed; silence counts from then

	accepted bool // a connection, after the last poll had failed
}

// pushes reports whether the host can be trusted to send its changes.
func (h hostReport) pushes() bool { return h.digest != "" && time.Since(h.due) < renewalGrace }

func (t *hostReports) receive(node string, p Push) Receipt {
	t.mu.Lock()
	defer t.mu.Unlock()
	last, heard := t.hosts[strings.ToLower(node)], time.Now()
	if p.Report == nil {
		if p.Digest == "" || p.Digest != last.digest {
			return Receipt{}
		}
		p.Report, heard = &last.report, last.heard
	}
	renewal := min(max(time.Duration(len(t.hosts))*renewalPerHost, minRenewal), maxRenewal)
	t.put(node, hostReport{report: *p.Report, digest: p.Digest, heard: heard, due: time.Now().Add(renewal)})
	return Receipt{renewal}
}

// put stores what a host has said. The caller holds the lock.
func (t *hostReports) put(node string, h hostReport) {
	key := strings.ToLower(node)
	h.report.Problems = slices.DeleteFunc(slices.Clone(h.report.Problems), func(p Problem) bool {
		return !strings.EqualFold(p.Node, node) // a host speaks only for itself
	})
	if !reflect.DeepEqual(t.hosts[key].report, h.report) {
		t.changed()
	}
	t.hosts[key] = h
}

// poll asks a host. One that does not respond keeps its last report, so that its problems stay open while its agent
// restarts.
func (t *hostReports) poll(ctx context.Context, node string) {
	// Others use the reports too, so one client's disconnect must not count as silence.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	key, began := strings.ToLower(node), time.Now()
	report, err := t.agents.Report(ctx, node)
	accepted := err != nil && t.accepts(context.WithoutCancel(ctx), node)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch h := t.hosts[key]; {
	case h.heard.After(began): // a newer report has overtaken the response
	case err == nil:
		t.put(node, hostReport{report: *report, heard: began})
	case !h.pushes():
		if h.due.IsZero() {
			h.due = time.Now()
		}
		h.digest, h.report.Silence, h.accepted = "", time.Since(h.due), accepted
		t.hosts[key] = h
	}
}

// pollAll works in the background, and closes the channel at the end.
func (t *hostReports) pollAll(ctx context.Context, nodes []string) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		var g errgroup.Group
		g.SetLimit(reportRequests)
		for _, node := range nodes {
			g.Go(func() error {
				t.poll(ctx, node)
				return nil
			})
		}
		_ = g.Wait() // the functions return no errors
	}()
	return done
}

// notPushing returns the nodes that have to be polled, and whether nothing recent is known of one of them.
func (t *hostReports) notPushing(nodes []string) (list []string, unknown bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, node := range nodes {
		if h, known := t.hosts[strings.ToLower(node)]; !h.pushes() {
			old := h.due.IsZero() && time.Since(h.heard) > minRenewal // of a host that responds, but only to polls
			list, unknown = append(list, node), unknown || !known || old
		}
	}
	return list, unknown
}

// retain forgets the hosts that neither push nor are among the nodes.
func (t *hostReports) retain(nodes []string) {
	keep := map[string]bool{}
	for _, node := range nodes {
		keep[strings.ToLower(node)] = true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.hosts, func(key string, h hostReport) bool { return !keep[key] && !h.pushes() })
}

// of returns the reports that there are of the nodes.
func (t *hostReports) of(nodes []string) map[string]*Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	reports := map[string]*Report{}
	for _, node := range nodes {
		if h, ok := t.hosts[strings.ToLower(node)]; ok {
			h.report.noSignOfLife = !h.due.IsZero() && !h.pushes() && !h.accepted
			reports[node] = &h.report
		}
	}
	return reports
}
