package daemon_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"berth"
	"berth/daemon"
	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/config"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/registrator/enginetest"
	"berth/store"
)

// settings are keys of the configuration file.
type settings = map[string]any

// host runs a whole agent in a simulation.
type host struct {
	c        *cluster
	label    string // in the log; it outlasts a rename
	ip, dir  string
	settings settings
	token    string
	paused   time.Time          // see disturb
	files    []string           // further configuration
	engine   *enginetest.Engine // nil: none
	log      *slog.Logger       // nil: that of the simulation

	current atomic.Pointer[daemon.Simulated]
	abandon func()     // nil: the agent does not run
	exit    chan error // its result
}

func (h *host) set(s settings)           { maps.Copy(h.settings, s) }
func (h *host) name() string             { return h.settings["node_name"].(string) }
func (h *host) agent() *daemon.Simulated { return h.current.Load() }
func (h *host) addr() netip.Addr         { return netip.MustParseAddr(h.ip) }
func (h *host) running() bool            { return h.abandon != nil }

func (h *host) start() {
	h.set(settings{"bind_addr": h.ip, "data_dir": h.dir})
	text, err := json.Marshal(h.settings)
	testutil.NoError(h.c.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	killed, exit := new(atomic.Bool), make(chan error, 1)
	log := testcluster.UntilKilled(cmp.Or(h.log, h.c.sim.Logger()).With("at", h.label), killed)
	open := func() (a *daemon.Simulated, err error) {
		sources := config.Sources{Files: h.files, Inline: []string{string(text)}}
		cfg, err := options.Load(options.Sources{Version: "0.0.1", Sources: sources})
		if err != nil {
			return nil, err
		}
		if h.engine != nil {
			cfg.Registrator.Dial = h.engine.Dial
		}
		if a, err = daemon.OpenSimulated(ctx, cfg, log); err == nil {
			h.current.Store(a)
		}
		return a, err
	}
	a, err := open()
	testutil.NoError(h.c.t, err)
	h.exit, h.abandon = exit, func() { killed.Store(true); cancel() }
	go func() {
		for err == nil {
			if err = a.Run(ctx); !errors.Is(err, store.ErrRejoin) || ctx.Err() != nil {
				break
			}
			a, err = open()
		}
		exit <- err
	}()
}

// signal ends the agent, which must exit without an error.
func (h *host) signal(s os.Signal) {
	h.c.t.Helper()
	h.agent().Signals <- s
	testutil.NoError(h.c.t, <-h.exit)
	h.kill()
}

func (h *host) stop()     { h.signal(syscall.SIGTERM) }
func (h *host) kill()     { h.crash(h.c.sim.Net.Kill) }
func (h *host) powerOff() { h.crash(h.c.sim.Net.PowerOff) }

// restart is that of the systemd unit, without a leave.
func (h *host) restart() {
	h.signal(syscall.SIGUSR2)
	h.start()
}

func (h *host) crash(disconnect func(netip.Addr)) {
	if h.running() {
		h.dir = h.c.sim.CopyDir(h.dir)
		defer h.abandon()
		h.abandon = nil
	}
	disconnect(h.addr())
}

func (h *host) wipe() {
	h.kill()
	h.dir = h.c.sim.NewDir()
}

// move kills the agent, and gives its host a new address.
func (h *host) move() {
	h.kill()
	h.powerOff()
	h.ip = h.c.sim.NewAddress()
}

func (h *host) logged(words ...string) []string {
	return h.c.sim.Logged(append(words, "at="+h.label)...)
}

func (h *host) request(method, path, body string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	api := client.InProcess(h.agent().API)
	api.Token = h.token
	resp, err := api.Open(ctx, method, path, nil, strings.NewReader(body))
	if err != nil {
		return "", fmt.Errorf("%s %s at %s: %w", method, path, h.label, err)
	}
	text, err := io.ReadAll(resp.Body)
	return string(text), err
}

func (h *host) get(path string) (string, error) { return h.request("GET", path, "") }

func (h *host) put(path, body string) error {
	_, err := h.request("PUT", path, body)
	return err
}

func (h *host) mustPut(path, body string) {
	h.c.t.Helper()
	h.c.within(usual, func() error { return h.put(path, body) })
}

// deploy registers a service with the agent. fields are further ones of its JSON object.
func (h *host) deploy(service string, fields ...string) {
	h.c.t.Helper()
	fields = append(fields, fmt.Sprintf(`"Name":%q,"Port":80`, service))
	testutil.NoError(h.c.t, h.put("/v1/agent/service/register", "{"+strings.Join(fields, ",")+"}"))
}

func (h *host) writeKeys(prefix string, n int) {
	h.c.t.Helper()
	for i := range n {
		h.mustPut(fmt.Sprint("/v1/kv/", prefix, "/", i), "x")
	}
}

// The following return conditions for cluster.within.

func (h *host) writes() condition { return func() error { return h.put("/v1/kv/probe", "x") } }

// holds looks at a server's own state.
func (h *host) holds(prefix string, n int) condition {
	return func() error {
		keys, _, err := h.agent().KVKeys(context.Background(), prefix+"/", "", berth.QueryOptions{Consistency: berth.ConsistencyStale})
		return errors.Join(err, expect(len(keys) == n, "%s has %d keys below %s, want %d", h.label, len(keys), prefix, n))
	}
}

// resolves takes a name without the domain.
func (h *host) resolves(name string, want ...string) condition {
	return func() error {
		r, err := h.agent().Resolve(context.Background(), name+".consul")
		got := plain.Each(r.Answers, func(a berth.DNSRecord) string { return a.Data })
		slices.Sort(got)
		same := slices.Equal(got, slices.Sorted(slices.Values(want)))
		return errors.Join(err, expect(same, "%s at %s is %s %v, want %v", name, h.label, r.Status, got, want))
	}
}

// sees looks in the WAN pool if the name has a datacenter. berth.MemberNone is a member that is not listed.
func (h *host) sees(name string, want berth.MemberStatus) condition {
	return func() error {
		got := h.member(name).Status
		return expect(got == want, "%s has %s as %v, want %v", h.label, name, got, want)
	}
}

func (h *host) member(name string) berth.Member {
	for _, m := range h.agent().Members(strings.Contains(name, ".")) {
		if m.Name == name {
			return m
		}
	}
	return berth.Member{}
}

// healthy is the verdict of `berth health`.
func (h *host) healthy() error {
	var health struct{ Problems []string }
	if err := client.InProcess(h.agent().API).Get(context.Background(), "/v1/status/health", nil, &health); err != nil {
		return err
	}
	return expect(len(health.Problems) == 0 && h.agent().Leader() != "", "%s is unhealthy: %s", h.label, health.Problems)
}

func (h *host) unhealthy(words ...string) condition {
	return func() error {
		err := h.healthy()
		missing := func(word string) bool { return !strings.Contains(err.Error(), word) }
		return expect(err != nil && !slices.ContainsFunc(words, missing), "health of %s: %v, want %q", h.label, err, words)
	}
}
