package daemon_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

const (
	wakeupsFile   = "testdata/consul-wakeups.txt"
	wakeupsHeader = `# What each write does to the blocking queries of Consul 1.21.4 (Criteo's fork), by TestWakeups_OfConsul.
# After a route: w, its query woke; i, its index moved; b, its body changed. Routes without an effect are left out.
`
)

// effect is what a write has done to a route.
type effect struct{ woke, moved, changed, fell bool }

func (e effect) String() (letters string) {
	for i, set := range []bool{e.woke, e.moved, e.changed} {
		if set {
			letters += "wib"[i : i+1]
		}
	}
	return letters
}

// effects are by the names of a write and a route.
type effects map[[2]string]effect

// difference is a deliberate one from Consul, for the writes and routes that match.
type difference struct{ writes, routes, why string }

func (d difference) covers(write, route string) bool {
	return regexp.MustCompile("^("+d.writes+")$").MatchString(write) && regexp.MustCompile("^("+d.routes+")$").MatchString(route)
}

// quieter is where only Consul wakes. The body is the same in each case.
var quieter = []difference{
	{"check-output|node-check-output|own-tags", "checks.critical", "the check has another status"},
	{"key-.*", "tree.new", "an empty prefix waits for its own keys, as a missing key does"},
	{"instance-.*|own-.*|txn-instance", "usage", "the counts are the same"},
}

// louder is where only berth wakes, although the body is the same.
var louder = []difference{
	{"node-(.*address|meta-.*|added|empty-removed)|txn-node", "services.*|nodes.meta|checks.*meta", "an instance may have its node's address, and all nodes have one index"},
	{"instance-.*|own-.*", "services.meta", "all instances have one index"},
	{".*check.*|session-invalidated", `service|service\.(tag|meta)|node|node.list`, "the catalog and health routes share an index"},
	{"instance-.*|node-.*|txn-.*|session-invalidated", "checks.service.*", "a service has one index"},
	{"instance-renamed|node-removed|own-.*", "checks.passing", "passing checks, being most, have the watch of all"},
	{"instance-.*|node-removed|own-removed", "health.new|health.own", "all services without an instance have one index"},
	{"(token|policy|role)-.*", "acl.*", "all objects have one index, as their links show each other's names"},
}

func TestWakeups(t *testing.T) {
	testutil.Long(t)
	consul := recordedWakeups(t)
	type vantage struct {
		client bool
		mode   string
	}
	simulateEach(t, map[string]vantage{"server": {false, ""}, "client": {true, ""}, "replica": {true, "stale"}}, func(c *cluster, at vantage) {
		c.startGuarded(1, 1)
		h := c.servers[0]
		if at.client {
			h = c.clients[0]
		}
		time.Sleep(time.Minute) // for the agents' own writes
		o := observer{t: c.t, mode: at.mode, pause: time.Second, batch: 6 * time.Second, send: func(r *http.Request) (*http.Response, error) {
			w := httptest.NewRecorder()
			r.RemoteAddr = "127.0.0.1:1"
			h.agent().API.ServeHTTP(w, r)
			return w.Result(), r.Context().Err()
		}}
		used := map[difference]bool{}
		for cell, got := range o.observe() {
			wanted := consul[cell].woke && consul[cell].moved // else Consul does not block at all, as for a deleted token
			deliberate := func(list []difference) bool {
				for _, d := range list {
					if d.covers(cell[0], cell[1]) {
						used[d] = true
						return true
					}
				}
				return false
			}
			var fault string
			switch {
			case got.fell:
				fault = "the index goes back"
			case strings.HasPrefix(cell[1], "coordinates") && !wanted: // agents write their own at any time
				continue
			case got.woke && !got.moved:
				fault = "the query wakes with its old index"
			case got.changed && !got.woke:
				fault = "the query misses a change"
			case got.woke && strings.HasSuffix(cell[0], "-same"):
				fault = "a write that changes nothing wakes the query"
			case wanted && !got.woke && !deliberate(quieter):
				fault = "only Consul wakes"
			case got.woke && !got.changed && !wanted && !deliberate(louder):
				fault = "only berth wakes, without news"
			default:
				continue
			}
			c.t.Errorf("write %s, route %s: %s: berth %q, Consul %q", cell[0], cell[1], fault, got, consul[cell])
		}
		for _, d := range slices.Concat(quieter, louder) {
			if !used[d] {
				c.t.Errorf("no longer a difference: %v", d)
			}
		}
	})
}

// TestWakeups_OfConsul checks the recording against the binary in BERTH_TEST_CONSUL. If the file is missing, it writes it.
func TestWakeups_OfConsul(t *testing.T) {
	binary := os.Getenv("BERTH_TEST_CONSUL")
	if binary == "" {
		t.Skip("BERTH_TEST_CONSUL names no binary of Consul")
	}
	testutil.Offline(t, func(t *testing.T) {
		// The agent's token is for its service only, so it writes no coordinates of its own.
		const agentToken = "a0000000-0000-4000-8000-000000000002"
		consul := testagent.NewProcess(t, nil, binary, "agent", "-dev", "-bind=127.0.0.1", "-log-level=error", "-hcl", `
			disable_update_check = true
			connect { enabled = false }
			peering { enabled = false }
			limits { http_max_conns_per_client = 0 }
			acl {
				enabled = true, default_policy = "deny"
				tokens { initial_management = "`+managementToken+`", agent = "`+agentToken+`" }
			}`)
		consul.Start()
		o := observer{t: t, pause: 400 * time.Millisecond, batch: time.Second, send: http.DefaultClient.Do}
		consul.Await(func() error {
			r := o.ask(t.Context(), "GET health/service/consul", "")
			return expect(strings.Contains(r.body, "serfHealth"), "Consul responds %v", r)
		})
		o.write(write{"", "PUT acl/token", `{"SecretID":"` + agentToken + `","ServiceIdentities":[{"ServiceName":"own"}]}`})
		time.Sleep(10 * time.Second) // for the leader's own writes
		got, text := o.observe(), wakeupsHeader
		_, writes := wakeupWrites()
		for _, w := range writes {
			text += w.name
			for _, route := range blockingRoutes {
				if e := got[[2]string{w.name, route[0]}].String(); e != "" {
					text += " " + route[0] + ":" + e
				}
			}
			text += "\n"
		}
		if _, err := os.Stat(wakeupsFile); err != nil {
			testutil.NoError(t, os.WriteFile(wakeupsFile, []byte(text), 0o644))
		}
		recorded := recordedWakeups(t)
		for cell, e := range got {
			if e.String() != recorded[cell].String() {
				t.Errorf("write %s, route %s: %q, recorded %q", cell[0], cell[1], e, recorded[cell])
			}
		}
	})
}

func recordedWakeups(t *testing.T) effects {
	text, err := os.ReadFile(wakeupsFile)
	testutil.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(strings.TrimPrefix(string(text), wakeupsHeader)), "\n")
	_, writes := wakeupWrites()
	testutil.Equal(t, len(lines), len(writes))
	all := effects{}
	for i, line := range lines {
		fields := strings.Fields(line)
		testutil.Equal(t, fields[0], writes[i].name)
		for _, field := range fields[1:] {
			route, letters, _ := strings.Cut(field, ":")
			has := func(letter string) bool { return strings.Contains(letters, letter) }
			all[[2]string{fields[0], route}] = effect{woke: has("w"), moved: has("i"), changed: has("b")}
		}
	}
	return all
}

// observer makes the writes at one agent, and watches all routes there.
type observer struct {
	t     *testing.T
	send  func(*http.Request) (*http.Response, error)
	mode  string        // of reads
	pause time.Duration // in which queries begin to wait, or a write has all its effects
	batch time.Duration // the same for coordinates, which servers write in batches

	mu  sync.Mutex // guards ids
	ids []string   // for a strings.Replacer
}

// seen is a response. index is the content hash for a route that has one, and "" after most errors.
type seen struct {
	status      int
	index, body string
	hashed      bool
}

func (o *observer) ask(ctx context.Context, request, body string) seen {
	o.mu.Lock()
	method, path, _ := strings.Cut(strings.NewReplacer(o.ids...).Replace(request), " ")
	o.mu.Unlock()
	r, err := http.NewRequestWithContext(ctx, method, "http://127.0.0.1:8500/v1/"+path, strings.NewReader(body))
	if err != nil {
		return seen{body: err.Error()}
	}
	r.Header.Set("X-Consul-Token", managementToken)
	resp, err := o.send(r)
	if err != nil {
		return seen{body: err.Error()}
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return seen{body: err.Error()}
	}
	hash := resp.Header.Get("X-Consul-ContentHash")
	return seen{resp.StatusCode, cmp.Or(hash, resp.Header.Get("X-Consul-Index")), string(text), hash != ""}
}

func (o *observer) read(ctx context.Context, path, more string) seen {
	if !strings.Contains(path, "?") {
		path += "?"
	}
	return o.ask(ctx, "GET "+path+"&"+o.mode+more, "")
}

func (o *observer) write(w write) {
	r := o.ask(o.t.Context(), w.request, w.body)
	testutil.NoError(o.t, expect(r.status == http.StatusOK, "%v: %v", w, r))
	var made struct{ ID, AccessorID string }
	if json.Unmarshal([]byte(r.body), &made) == nil {
		o.mu.Lock()
		o.ids = append(o.ids, "{"+w.name+"}", cmp.Or(made.ID, made.AccessorID))
		o.mu.Unlock()
	}
	if strings.Contains(w.request, "coordinate") {
		time.Sleep(o.batch)
	}
}

func (o *observer) observe() effects {
	setup, writes := wakeupWrites()
	for _, w := range setup {
		o.write(w)
	}
	time.Sleep(o.pause)
	all := effects{}
	for _, w := range writes {
		for i, e := range o.effectsOf(w) {
			all[[2]string{w.name, blockingRoutes[i][0]}] = e
		}
	}
	return all
}

func (o *observer) effectsOf(w write) []effect {
	ctx, cancel := context.WithCancel(o.t.Context())
	defer cancel()
	out, before := make([]effect, len(blockingRoutes)), make([]seen, len(blockingRoutes))
	var queries sync.WaitGroup
	for i, route := range blockingRoutes {
		if before[i] = o.read(ctx, route[1], ""); before[i].index == "" {
			continue
		}
		since := "&wait=30s&index=" + before[i].index
		if before[i].hashed {
			since = "&wait=30s&hash=" + before[i].index
		}
		queries.Go(func() { out[i].woke = o.read(ctx, route[1], since).status != 0 })
	}
	time.Sleep(o.pause / 2)
	o.write(w)
	time.Sleep(o.pause)
	cancel()
	queries.Wait()
	for i, route := range blockingRoutes {
		after := o.read(o.t.Context(), route[1], "")
		out[i].moved = after.index != before[i].index
		out[i].changed = after.status != before[i].status || content(after.body) != content(before[i].body)
		was, _ := strconv.ParseUint(before[i].index, 10, 64)
		now, err := strconv.ParseUint(after.index, 10, 64)
		out[i].fell = err == nil && now < was && !after.hashed && !strings.HasPrefix(route[0], "events") // those are hashes too
	}
	return out
}

// content is a body without what differs between two reads of the same data: the order of tags, and a read's metadata.
func content(body string) string {
	var tags map[string][]string
	var other map[string]any
	if json.Unmarshal([]byte(body), &tags) == nil {
		for _, list := range tags {
			slices.Sort(list)
		}
		return fmt.Sprint(tags)
	}
	if json.Unmarshal([]byte(body), &other) == nil && other["Usage"] != nil {
		return fmt.Sprint(other["Usage"])
	}
	return body
}
