//go:build hosts

package hosts

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// lookupScript asks glibc for each name in turn, and logs when it asked, for how long, and the result.
const lookupScript = `
import socket, sys, time
log = open(sys.argv[1], "a", buffering=1)
while True:
    for name in sys.argv[2:]:
        began, result = time.time_ns(), "ok"
        try:
            socket.getaddrinfo(name, None, socket.AF_INET)
        except OSError as e:
            result = name + ":" + str(e).replace(" ", "_")
        print(began, time.time_ns() - began, result, file=log)
        time.sleep(0.04)
`

// sample is one lookup or request.
type sample struct {
	source string
	at     time.Time
	took   time.Duration
	failed string
}

// traffic runs lookups and requests, and counts them by step.
type traffic struct {
	*lab.Lab
	steps    []step
	stopped  []string // how the names of finished logs end
	tail     lab.Tail
	lookedUp []sample

	mu       sync.Mutex
	requests []sample
	stop     func()
}

type step struct {
	name  string
	began time.Time
}

func newTraffic(l *lab.Lab) *traffic {
	testutil.NoError(l.T, os.WriteFile(filepath.Join(l.Shared, "lookups.py"), []byte(lookupScript), 0o644))
	return &traffic{Lab: l, tail: lab.Tail{}, stop: func() {}}
}

func lookupCommand(log string, names []string) string {
	return fmt.Sprintf("/usr/bin/python3 /shared/lookups.py /shared/%s.log %s", log, strings.Join(names, " "))
}

// lookUpOnHost starts lookups, which start again after a reboot.
func (tr *traffic) lookUpOnHost(h *lab.Host, id string, names ...string) {
	h.KeepRunning("lookups-"+id, lookupCommand(h.Name+"-host-"+id, names))
}

// lookUpInContainer does the same in a container, whose first act at boot is a lookup.
func (tr *traffic) lookUpInContainer(h *lab.Host, id string, names ...string) {
	h.KeepRunningInContainer("lookups-"+id, lookupCommand(h.Name+"-container-"+id, names))
}

// stopLookups ends those for a name that is about to go.
func (tr *traffic) stopLookups(id string, hosts ...*lab.Host) {
	for _, h := range hosts {
		h.Sh(fmt.Sprintf("systemctl -q disable --now lookups-%s; docker rm -f lookups-%[1]s", id))
	}
	tr.stopped = append(tr.stopped, id+".log")
}

// request sends 20 requests a second, each on a new connection.
func (tr *traffic) request(url string) {
	client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	done := make(chan struct{})
	var wg sync.WaitGroup
	one := func() {
		s := sample{source: "HAProxy", at: time.Now()}
		if resp, err := client.Get(url); err != nil {
			s.failed = err.Error()
		} else {
			if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
				s.failed = fmt.Sprint(resp.Status, " ", err)
			}
			resp.Body.Close()
		}
		s.took = time.Since(s.at)
		tr.mu.Lock()
		defer tr.mu.Unlock()
		tr.requests = append(tr.requests, s)
	}
	wg.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(50 * time.Millisecond):
				wg.Go(one)
			}
		}
	})
	tr.stop = sync.OnceFunc(func() { close(done); wg.Wait() })
	tr.T.Cleanup(tr.stop)
}

func (tr *traffic) begin(name string) {
	tr.T.Log(time.Now().Format(time.TimeOnly), name)
	tr.steps = append(tr.steps, step{name, time.Now()})
}

func (tr *traffic) lookups() []sample {
	files, _ := filepath.Glob(filepath.Join(tr.Shared, "*.log"))
	for _, file := range files {
		for _, line := range tr.tail.NewLines(file) {
			s := sample{source: filepath.Base(file)}
			var at int64
			if _, err := fmt.Sscan(line, &at, &s.took, &s.failed); err != nil {
				continue // the script was killed while it wrote
			}
			s.at, s.failed = time.Unix(0, at), strings.TrimPrefix(s.failed, "ok")
			tr.lookedUp = append(tr.lookedUp, s)
		}
	}
	return tr.lookedUp
}

// settle waits until all sources of lookups have worked since now, so that each step is seen by all.
func (tr *traffic) settle() {
	since := time.Now()
	testutil.Eventually(tr.T, lab.Patience, 200*time.Millisecond, func() error {
		later := map[string]int{}
		for _, s := range tr.lookups() {
			if later[s.source] += 0; s.at.After(since) {
				later[s.source]++
			}
		}
		for source, n := range later {
			ended := slices.ContainsFunc(tr.stopped, func(end string) bool { return strings.HasSuffix(source, end) })
			if n < 20 && !ended {
				return fmt.Errorf("%s has made %d lookups", source, n)
			}
		}
		return nil
	})
}

// judge prints what was sent and what failed in each step. Nothing may fail.
func (tr *traffic) judge(t *testing.T) {
	tr.stop()
	tr.begin("end")
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "step\tlookups\tfailed\tslowest\trequests\tfailed\tslowest")
	lookups := tr.lookups()
	for i, st := range tr.steps[:len(tr.steps)-1] {
		fmt.Fprint(w, st.name)
		for _, samples := range [][]sample{lookups, tr.requests} {
			sent, failed, slowest := 0, 0, time.Duration(0)
			for _, s := range samples {
				if s.at.Before(st.began) || !s.at.Before(tr.steps[i+1].began) {
					continue
				}
				sent, slowest = sent+1, max(slowest, s.took)
				if s.failed == "" {
					continue
				}
				if failed++; failed <= 5 {
					t.Errorf("%s: %s at %s, after %v: %s", st.name, s.source, s.at.Format("15:04:05.000"), s.took, s.failed)
				}
			}
			fmt.Fprintf(w, "\t%d\t%d\t%v", sent, failed, slowest.Round(time.Millisecond))
		}
		fmt.Fprintln(w)
	}
	w.Flush()
	t.Log("\n" + table.String())
	if len(lookups) == 0 || len(tr.requests) == 0 {
		t.Error("there was no traffic")
	}
}
