package hostinit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/cmd/berth/internal/hostinit/internal/portcheck"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/host/hostnet"
	"berth/internal/host/runner"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// fault is what happens to a run at one step, before the step has any effect.
type fault string

const (
	failure   fault = "failure"    // the step returns an error; a request does so until the run's next change
	ctrlC     fault = "Ctrl-C"     // the context ends, and the step goes on
	kill      fault = "kill"       // neither this step nor any later one has an effect, but systemd ends a job that it has begun
	powerLoss fault = "power loss" // a kill, after which the agent starts with the files as they are
)

// kind sorts the steps of a run.
type kind int

const (
	change  kind = iota // of a file or the service
	request             // to the agent, systemd or the cluster
	pause               // a wait or a question
	output              // a line
)

const start = "the start"

// step identifies a step across runs. Of a loop's rounds, whose number varies, only the first two count.
type step struct {
	kind  kind
	name  string
	after string // the last change
	again bool
}

func (s step) String() string {
	if s.again {
		return fmt.Sprintf("%s again, after %s", s.name, s.after)
	}
	return fmt.Sprintf("%s, after %s", s.name, s.after)
}

// simRun is one run of a command on a simHost. It sees each step of the command, and applies the faults.
type simRun struct {
	runner.Runner
	host   *simHost
	faults map[step]fault
	cancel context.CancelFunc
	err    error // of the command

	mu         sync.Mutex
	steps      []step
	struck     step   // by the last fault
	struckPath string // its file, below the root of the host
	lastChange string
	failing    string // the name of a request
	dead       bool
	out        strings.Builder
}

var (
	errInjected = errors.New("injected failure")
	varying     = regexp.MustCompile(`\d{8}T[\d.]+|\b\d{4,}\b`) // times and temporary names
	runs        sync.Map                                        // by the directory of their site
)

func TestMain(m *testing.M) {
	hostfs.Before = func(verb, path string) (err error) {
		runs.Range(func(_, value any) bool {
			r := value.(*simRun)
			name, found := strings.CutPrefix(path, r.host.root+"/")
			if found {
				err = r.before(change, verb+" "+name)
			}
			return !found
		})
		return err
	}
	// store.Inspect binds 127.0.0.1, and a real socket would stop the simulated clock.
	hostnet.Simulate(netip.MustParsePrefix("127.0.0.0/24"), func(ip netip.Addr) hostnet.Network {
		return memnet.New(mathrand.New(mathrand.NewPCG(1, 1))).Process(ip)
	})
	// In memory, the syncs of a thousand runs cost nothing.
	if dir, err := os.MkdirTemp("/dev/shm", "berth-simulation-"); err == nil && os.Setenv("TMPDIR", dir) == nil {
		defer func() { _ = os.RemoveAll(dir) }()
	}
	debug.SetGCPercent(400) // each run opens several stores
	m.Run()
}

// before records a step, and returns the error that takes its place.
func (r *simRun) before(k kind, name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := step{kind: k, name: varying.ReplaceAllString(name, "N"), after: r.lastChange}
	if s.again = slices.Contains(r.steps, s); r.dead {
		return errInjected
	}
	if k == change {
		r.lastChange, r.failing = s.name, ""
	}
	if !slices.Contains(r.steps, s) {
		r.steps = append(r.steps, s)
		if r.faults[s] != "" {
			r.struck, r.struckPath = s, name[strings.LastIndex(name, " ")+1:]
		}
		switch r.faults[s] {
		case failure:
			r.failing = s.name
		case ctrlC:
			r.cancel()
		case kill, powerLoss:
			r.dead = true
			r.cancel()
		}
	}
	if r.dead || r.failing == s.name {
		return errInjected
	}
	return nil
}

func (r *simRun) unchanged() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastChange == start
}

// Write takes the command's output.
func (r *simRun) Write(line []byte) (int, error) {
	words := strings.Fields(strings.ReplaceAll(string(line), r.host.root, ""))
	if err := r.before(output, "print "+strings.Join(words[:min(4, len(words))], " ")); err != nil {
		return 0, err
	}
	return r.out.Write(line)
}

// Run takes the command's programs. Only systemctl is installed.
func (r *simRun) Run(_ context.Context, _ string, argv ...string) (string, error) {
	if argv[0] != "systemctl" || argv[len(argv)-1] != supervisor.Unit {
		return "", errors.New(argv[0] + ": not installed")
	}
	k := change
	if argv[1] == "show" {
		k = request
	}
	if err := r.before(k, strings.Join(argv, " ")); err != nil {
		return "", err
	}
	return r.host.systemctl(argv[1:])
}

// ServeHTTP takes the command's requests to the agent.
func (r *simRun) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	err := r.before(request, req.Method+" "+req.URL.Path)
	a, _ := r.host.current()
	if err != nil || a == nil || req.Context().Err() != nil {
		panic(http.ErrAbortHandler)
	}
	if req.URL.Path == enroll.PathLeave && exists(filepath.Join(r.host.dataDir(), witness)) {
		r.host.t.Error("the agent is told to leave the cluster that it was in before")
	}
	result, err := a.serve(req)
	// The API responds to the deletion of a missing token with 404. A join sends one when the simulated agent has listed a
	// token whose deletion it has not applied yet.
	if req.Method == http.MethodDelete && errors.Is(err, berth.ErrACLNotFound) {
		http.Error(w, "Cannot find token to delete", http.StatusNotFound)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_ = json.NewEncoder(w).Encode(result) // into memory
}

// guestNetwork takes the command's requests to the cluster.
type guestNetwork struct {
	hostnet.Network
	run *simRun
}

func (n guestNetwork) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if err := n.run.before(request, "request to the cluster"); err != nil {
		return nil, err
	}
	return n.Network.DialContext(ctx, network, addr)
}

// waits takes the command's waits.
type waits struct {
	context.Context
	run *simRun
}

func (w waits) Done() <-chan struct{} {
	if _, caller, _, _ := runtime.Caller(1); filepath.Base(filepath.Dir(caller)) == "backoff" {
		_ = w.run.before(pause, "wait") // a fault ends the context
		if w.Err() == nil && w.run.unchanged() {
			time.Sleep(3 * time.Second) // so recover looks at the cluster four times instead of twenty
		}
	}
	return w.Context.Done()
}

// command is init, join or recover.
type command func(context.Context, Options) error

// run returns when the command has ended, and the host has booted again after a power loss.
func (h *simHost) run(c command, faults map[step]fault) *simRun {
	ctx, cancel := context.WithCancel(h.t.Context())
	defer cancel()
	r := &simRun{host: h, faults: faults, cancel: cancel, lastChange: start}
	runs.Store(filepath.Dir(h.root), r)
	defer runs.Delete(filepath.Dir(h.root))
	m := &machine{
		configDir: h.confDir(), backupDir: filepath.Join(h.root, "backups"), programs: r, loopback: true,
		findService: func(context.Context, runner.Runner) supervisor.Service { return supervisor.Systemd{Programs: r} },
		agentIn: func(string) localagent.Agent {
			return localagent.Agent{Admin: client.InProcess(r), CLI: client.InProcess(r)}
		},
		// The real check needs real sockets. It changes nothing, and has its own tests.
		checkPorts: func(_ portcheck.Checker, ctx context.Context, _ jointoken.Token, _ enroll.Cluster, _ *options.Config) error {
			return cmp.Or(r.before(request, "check the ports"), ctx.Err())
		},
	}
	agree := func() error { return cmp.Or(r.before(pause, "ask"), ctx.Err()) }
	r.err = c(waits{ctx, r}, Options{Out: r, Agree: agree, machine: m})
	if r.err != nil && !r.dead {
		r.out.WriteString("Error: " + r.err.Error() + "\n")
	}
	if slices.Contains(slices.Collect(maps.Values(faults)), powerLoss) {
		_ = h.start() // the next run has to cope with an agent that fails
	}
	return r
}

// must runs a command without a fault.
func (h *simHost) must(c command) *simRun {
	h.t.Helper()
	r := h.run(c, nil)
	if r.err != nil {
		h.t.Fatalf("on %s:\n%s", h.name, &r.out)
	}
	return r
}

func initFirst(ctx context.Context, o Options) error {
	_, err := First(ctx, o)
	return err
}

func initJoin(t jointoken.Token, server bool) command {
	return func(ctx context.Context, o Options) error {
		o.Server = server
		_, err := Join(ctx, []jointoken.Token{t}, o)
		return err
	}
}

func recoverFrom(file string) command {
	return func(ctx context.Context, o Options) error {
		done, err := Recover(ctx, RecoverOptions{Options: o, File: file})
		if err == nil {
			done.End()
		}
		return err
	}
}

// site has the hosts a and b. Their directory and addresses outlast a simulation, since their files name both.
type site struct {
	dir    string
	subnet netip.Prefix
}

var lastSite atomic.Uint32

func newSite(t *testing.T) site {
	subnet := netip.PrefixFrom(netip.AddrFrom4([4]byte{127, 250, byte(lastSite.Add(1)), 0}), hostnet.SubnetBits)
	dir, err := os.MkdirTemp("", "site")
	testutil.NoError(t, err)
	t.Cleanup(func() { testutil.NoError(t, os.RemoveAll(dir)) })
	return site{dir, subnet}
}

// simulate gives f the hosts with their agents stopped.
func (s site) simulate(t *testing.T, f func(a, b *simHost)) {
	testcluster.Simulate(t, func(t *testing.T) {
		guest := s.subnet.Addr().Next()
		defer hostnet.Simulate(s.subnet, func(ip netip.Addr) hostnet.Network {
			network := testcluster.Of(t).Net.Process(ip)
			if r, running := runs.Load(s.dir); running && ip == guest {
				return guestNetwork{network, r.(*simRun)}
			}
			return network
		})()
		a := &simHost{t: t, name: "a", ip: guest.Next().String(), root: filepath.Join(s.dir, "a")}
		b := &simHost{t: t, name: "b", ip: guest.Next().Next().String(), root: filepath.Join(s.dir, "b")}
		a.other, b.other = b, a
		defer a.stop()
		defer b.stop()
		f(a, b)
	})
}
