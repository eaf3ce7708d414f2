package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/api/watch"

	"berth/internal/testkit/testutil"
)

// cli is a command of berth that talks to a.
func (a *agent) cli(t *testing.T, name string, args ...string) *exec.Cmd {
	return exec.Command(berthBin(t), append([]string{name, "-http-addr", a.addr()}, args...)...)
}

// planResults records the calls of an official plan's handler.
type planResults struct {
	mu  sync.Mutex // guards all
	all []any
}

func runPlan(t *testing.T, a *agent, params map[string]any) *planResults {
	plan, err := watch.Parse(params)
	noError(t, err)
	r := new(planResults)
	plan.Handler = func(_ uint64, v any) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.all = append(r.all, v)
	}
	go func() { _ = plan.Run(a.addr()) }()
	t.Cleanup(plan.Stop)
	return r
}

// match compares the last of n calls with the last line of a handler's input.
func (r *planResults) match(n int, input string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.all) != n || !strings.HasSuffix(input, "\n") {
		return fmt.Errorf("the plan has run %d times of %d, the handler has got %q", len(r.all), n, input)
	}
	lines := slices.Collect(strings.Lines(input))
	line, want := lines[len(lines)-1], r.all[n-1]
	var got any
	if want != nil {
		got = reflect.New(reflect.TypeOf(want)).Interface()
	}
	if err := json.Unmarshal([]byte(line), &got); err != nil {
		return err
	}
	gotJSON, _ := json.Marshal(got)
	if wantJSON, _ := json.Marshal(want); string(gotJSON) != string(wantJSON) {
		return fmt.Errorf("got %s, the plan has %s", gotJSON, wantJSON)
	}
	return nil
}

// `berth watch` and configured watches give their handlers what the official plans give theirs.
func TestWatch_SameAsOfficialPlans(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	put := func(t *testing.T, a *agent, v string) {
		_, err := a.KV().Put(&api.KVPair{Key: "w/k", Value: []byte(v)}, nil)
		noError(t, err)
	}
	fire := func(t *testing.T, a *agent, v string) {
		_, _, err := a.Event().Fire(&api.UserEvent{Name: "go", Payload: []byte(v)}, nil)
		noError(t, err)
	}
	node := func(t *testing.T, a *agent, v string) { registerExternal(t, a, v, "10.0.0.1", "web", "passing") }
	service := func(t *testing.T, a *agent, v string) { registerExternal(t, a, v, "10.0.0.1", v, "passing") }
	for _, c := range []struct {
		typ, param, value string
		change            func(*testing.T, *agent, string)
	}{
		{"key", "key", "w/k", put},
		{"keyprefix", "prefix", "/w/", put},
		{"services", "filter", "ServiceName != consul", service},
		{"nodes", "filter", "Node != n1", node},
		{"service", "service", "web", node},
		{"checks", "service", "web", node},
		{"event", "name", "go", fire},
	} {
		t.Run(c.typ, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "input")
			a := dev(t, "-config", fmt.Sprintf(`watches: [{type: %s, %s: %q, args: [tee, -a, %q]}]`,
				c.typ, c.param, c.value, file))
			official := runPlan(t, a, map[string]any{"type": c.typ, c.param: c.value})
			command := start(t, a.cli(t, "watch", "-type", c.typ, "-"+c.param, c.value, "cat"))
			for calls := 1; calls <= 4; calls++ {
				if calls > 1 {
					c.change(t, a, fmt.Sprint("v", calls))
				}
				eventually(t, 20*time.Second, func() error { return official.match(calls, command.Log.String()) })
				eventually(t, 20*time.Second, func() error {
					input, _ := os.ReadFile(file)
					return official.match(calls, string(input))
				})
				equal(t, strings.Count(command.Log.String(), "\n"), calls)
			}
			equal(t, strings.Contains(command.Log.String(), `"Session":""`), strings.HasPrefix(c.typ, "key"))
		})
	}
}

// holdLock runs `berth lock` until its command has started.
func holdLock(t *testing.T, a *agent, args ...string) *process {
	p := start(t, a.cli(t, "lock", append(args, "echo held; exec sleep 600")...))
	eventually(t, 20*time.Second, func() error {
		if out := p.Log.String(); out != "held\n" {
			return fmt.Errorf("berth lock has printed %q", out)
		}
		return nil
	})
	return p
}

func wantBusy(t *testing.T, a *agent, args ...string) {
	t.Helper()
	out, _ := a.cli(t, "lock", slices.Concat([]string{"-timeout=300ms"}, args, []string{"true"})...).CombinedOutput()
	if !strings.Contains(string(out), "was not free") {
		t.Fatalf("berth lock has printed %q", out)
	}
}

func TestLock_SharedWithOfficialClient(t *testing.T) {
	t.Parallel()
	a := dev(t)
	lock, err := a.LockOpts(&api.LockOptions{
		Key: "jobs/a/.lock", LockTryOnce: true, LockWaitTime: 300 * time.Millisecond,
	})
	noError(t, err)
	acquired := func() bool {
		lost, err := lock.Lock(nil)
		noError(t, err)
		return lost != nil
	}
	holder := holdLock(t, a, "/jobs//a/")
	equal(t, acquired(), false)
	holder.signal(syscall.SIGTERM)
	equal(t, acquired(), true)
	wantBusy(t, a, "jobs/a")
	noError(t, lock.Unlock())
	holdLock(t, a, "jobs/a")
}

func TestSemaphore_SharedWithOfficialClient(t *testing.T) {
	t.Parallel()
	a := dev(t)
	acquire := func(want bool) *api.Semaphore {
		s, err := a.SemaphoreOpts(&api.SemaphoreOptions{
			Prefix: "jobs", Limit: 2, SemaphoreTryOnce: true, SemaphoreWaitTime: 300 * time.Millisecond,
		})
		noError(t, err)
		lost, err := s.Acquire(nil)
		noError(t, err)
		equal(t, lost != nil, want)
		return s
	}
	holder, official := holdLock(t, a, "-n=2", "jobs"), acquire(true)
	wantBusy(t, a, "-n=2", "jobs")
	acquire(false)
	noError(t, official.Release())
	holder.signal(syscall.SIGTERM)
	holdLock(t, a, "-n=3", "jobs") // the last holder has removed the old limit
}
