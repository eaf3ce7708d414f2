//go:build fault

package fault

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/store/transport"
)

// pushReports runs an agent's pusher.
func (h *simulated) pushReports(ctx context.Context, trans *transport.Transport) {
	pusher := problems.Pusher{
		Leader:  func() string { return h.fleet.leader.Load().addr() + ":8300" },
		Changed: h.changed.Wait,
		Report: func() *problems.Report {
			r := new(problems.Report)
			for i := range instancesPerHost {
				r.Labelled = append(r.Labelled, fmt.Sprint("web-", i))
			}
			if h.diskFull.Load() {
				r.Add(h.name, problems.Disk("/", 0, 1<<30))
			}
			return r
		},
		Send: func(ctx context.Context, leader string, p problems.Push) (receipt problems.Receipt, err error) {
			body, err := json.Marshal(p)
			if err != nil {
				return receipt, err
			}
			url := "http://" + leader + "/internal/store/report?node=" + h.name
			resp, err := send(ctx, trans, http.MethodPost, url, body)
			if err != nil {
				return receipt, err
			}
			defer func() { _ = resp.Body.Close() }()
			err = json.NewDecoder(resp.Body).Decode(&receipt)
			return receipt, err
		},
	}
	_ = pusher.Run(ctx)
}

// listProblems times how long a host's new problem takes to reach a blocking query at a client agent.
func (s *scale) listProblems() {
	var took []time.Duration
	index := "0"
	for _, h := range s.fleet.hosts[:20] {
		time.Sleep(rand.N(problems.Interval)) // so that the samples are not in step with the leader's evaluations
		began := time.Now()
		h.diskFull.Store(true)
		h.changed.Fire() // as for a container's problem
		testutil.Eventually(s.t, time.Minute, time.Millisecond, func() error {
			body, header, err := s.clients[1].do(s.t.Context(), "GET", "/v1/health/problems?wait=2s&index="+index, "")
			if index = header.Get("X-Consul-Index"); err == nil && !bytes.Contains(body, fmt.Appendf(nil, "%q", h.name)) {
				err = fmt.Errorf("the problem of %s is not listed", h.name)
			}
			return err
		})
		took = append(took, time.Since(began).Round(time.Millisecond))
	}
	slices.Sort(took)
	s.t.Logf("a new problem of one of %d hosts is listed after %v (median of %d), at most %v",
		len(s.fleet.hosts), took[len(took)/2], len(took), slices.Max(took))
}
