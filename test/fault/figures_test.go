//go:build fault

package fault

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// figures ends tests that only measure, unless `make bench-cluster` or `make bench-scale` runs them.
func figures(t *testing.T) {
	t.Helper()
	if os.Getenv("BERTH_FIGURES") == "" {
		t.Skip("measures only: make bench-cluster, make bench-scale")
	}
	b, _ := os.ReadFile("/proc/loadavg")
	t.Logf("load average before: %s", strings.TrimSpace(string(b)))
}

// rate runs op from many clients for d and gives operations a second.
func rate(t *testing.T, clients int, d time.Duration, op func(client, n int) error) float64 {
	t.Helper()
	var done, failed atomic.Int64
	var wg sync.WaitGroup
	began := time.Now()
	for i := range clients {
		wg.Go(func() {
			for n := 0; time.Since(began) < d; n++ {
				if err := op(i, n); err != nil {
					if failed.Add(1) == 1 {
						t.Logf("first error: %v", err)
					}
					continue
				}
				done.Add(1)
			}
		})
	}
	wg.Wait()
	if failed.Load() > 0 {
		t.Logf("%d operations failed", failed.Load())
	}
	return float64(done.Load()) / time.Since(began).Seconds()
}

func TestFigure_DurableWritesOfThreeServersNextToOne(t *testing.T) {
	figures(t)
	const clients, d = 64, 5 * time.Second
	got := map[int][2]float64{}
	for _, servers := range []int{1, 3} {
		c := newCluster(t, options{servers: servers})
		lead := c.waitLeader("dc1", 10*time.Second)
		got[servers] = [2]float64{
			rate(t, clients, d, func(i, n int) error {
				return lead.put("/v1/catalog/register", fmt.Sprintf(`{"Node":"n%d","Address":"10.214.200.1","Service":{"ID":"s%d","Service":"s","Port":%d}}`, i, n%50, 1+n%60000))
			}),
			rate(t, clients, d, func(i, n int) error { return lead.put(fmt.Sprintf("/v1/kv/bench/%d/%d", i, n%100), fmt.Sprint(n)) }),
		}
		for _, h := range c.hosts {
			h.Kill()
		}
	}
	for i, what := range []string{"catalog register/s", "KV put/s"} {
		t.Logf("%s, %d clients, durable: one server %.0f, three servers %.0f (%.2f)", what, clients, got[1][i], got[3][i], got[3][i]/got[1][i])
	}
}

func TestFigure_ChangeToVisibleOn20Clients(t *testing.T) {
	figures(t)
	const clients, changes = 20, 100
	c := newCluster(t, options{servers: 3, clients: clients})
	lead := c.waitLeader("dc1", 10*time.Second)
	put := func(n int) {
		testutil.NoError(t, lead.put("/v1/catalog/register", fmt.Sprintf(`{"Node":"ext","Address":"10.214.200.1","Service":{"ID":"fan","Service":"fan","Port":%d}}`, 1000+n)))
	}
	put(0)
	var mu sync.Mutex
	began := map[int]time.Time{}
	var took []time.Duration
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var watchers sync.WaitGroup
	for _, h := range c.clients {
		watchers.Go(func() {
			for index, last := "0", 0; ctx.Err() == nil; {
				b, head, err := h.do(ctx, http.MethodGet, "/v1/catalog/service/fan?stale&wait=30s&index="+index, "")
				at := time.Now()
				if err != nil {
					time.Sleep(10 * time.Millisecond)
					continue
				}
				index = head.Get("X-Consul-Index")
				var all []struct{ ServicePort int }
				if json.Unmarshal(b, &all) != nil || len(all) != 1 || all[0].ServicePort == last {
					continue
				}
				n := all[0].ServicePort
				last = n
				mu.Lock()
				if from, ok := began[n-1000]; ok {
					took = append(took, at.Sub(from))
				}
				mu.Unlock()
			}
		})
	}
	time.Sleep(time.Second) // all watch
	for n := 1; n <= changes; n++ {
		mu.Lock()
		began[n] = time.Now()
		mu.Unlock()
		put(n)
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(time.Second)
	cancel()
	watchers.Wait()
	slices.Sort(took)
	if len(took) < clients*changes*9/10 {
		t.Fatalf("%d of %d changes were seen", len(took), clients*changes)
	}
	t.Logf("a change is visible on %d client agents (%d samples): p50 %v, p99 %v, worst %v", clients, len(took), took[len(took)/2], took[len(took)*99/100], took[len(took)-1])
}
