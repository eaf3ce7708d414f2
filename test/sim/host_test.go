package sim

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	"berth/agent"
	"berth/dnsproxy"
	"berth/httpapi"
	"berth/internal/client"
	"berth/internal/testkit/history"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const managementToken = "5b2f0c1e-7a44-4d0b-9c53-0e6f3a1d8b27"

// host does for a node what the daemon and systemd do. Other goroutines than the schedule's may use only call.
type host struct {
	*testcluster.Node
	schedule *schedule
	dc       *datacenter
	index    int
	outages  int // faults that keep it down
	process  atomic.Pointer[process]

	started    time.Time
	failsCheck bool // of the service that only this host has
}

// process is a host's agent from one start to its end.
type process struct {
	ctx        context.Context
	api        http.Handler
	agent      *agent.Agent
	dns        *dnsproxy.Server
	liveDNS    *dnsproxy.Server // see resolveLive
	enrollment *store.Enrollment
	stopAgent  context.CancelFunc
	fatal      atomic.Bool // it has called Config.Fatal
	dismissed  atomic.Bool // a removal or a leave has stopped its agent
	out        atomic.Bool // it has left after a removal

	// At the last look of checkForward.
	view   *store.View
	oldest map[string]int // beat, by node
}

func (h *host) String() string        { return h.Name + "." + h.dc.name }
func (h *host) config() *store.Config { return h.dc.Config(h.index) }
func (h *host) server() bool          { return h.config().Server }
func (h *host) leads() bool           { return h.Running() && h.server() && h.Leader() == h.Addr() }

func (h *host) start() {
	p := new(process)
	h.config().Fatal = func(error) {
		p.fatal.Store(true)
		<-p.ctx.Done()
		runtime.Goexit()
	}
	h.dc.starting = func() { h.wire(p) }
	h.dc.Start(h.index)
	h.process.Store(p)
	h.started = time.Now()
}

// wire adds the other components to a store that is about to run.
func (h *host) wire(p *process) {
	t, s, name, log := h.dc.t, h.Store, h.Name, h.config().Logger
	local, err := agent.New(agent.Config{
		Logger: log, Node: h.Name, NodeID: s.ID(), Datacenter: h.dc.name, Address: h.IP, Catalog: s,
	})
	testutil.NoError(t, err)
	testutil.NoError(t, local.Replace(berth.SourceConfig, h.definitions(h.schedule.agreement.beat)))
	store.LiveOf(s).SpeakFor(local)
	s.OnChange(func(changes []berth.Change) {
		if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.All || c.Node == name }) {
			go local.Sync(true)
		}
	})
	p.agent, p.dns = local, h.wireNames(local)
	api, err := httpapi.New(httpapi.Config{
		Logger: log, Store: s, Agent: local, ReadIndex: s.ReadIndex, Domains: store.NewQueries(s),
		Self: httpapi.Self{NodeName: h.Name, NodeID: s.ID(), Datacenter: h.dc.name, PrimaryDatacenter: s.PrimaryDatacenter(), Server: h.server()},
	})
	testutil.NoError(t, err)
	s.Handle(api.InternalHandler())
	p.enrollment = store.NewEnrollment(s, "consul")
	p.ctx, p.api = h.Context(), api.Handler()
	ctx, stop := context.WithCancel(p.ctx)
	p.stopAgent = stop
	go p.run(ctx, s, local, store.NewDismissal(s, 0))
}

// run keeps the host's service registered until the process ends, or the host is removed.
func (p *process) run(ctx context.Context, s *store.Store, local *agent.Agent, dismissal *store.Dismissal) {
	defer p.stopAgent()
	stopped := make(chan error, 1)
	go func() { stopped <- local.Run(ctx) }()
	select {
	case <-ctx.Done():
	case mayLeave := <-dismissal.Watch(ctx):
		p.dismissed.Store(true)
		marked := dismissal.Mark() == nil
		p.stopAgent()
		if err := <-stopped; err == nil && mayLeave {
			ctx, cancel := context.WithTimeout(p.ctx, 15*time.Second)
			defer cancel()
			_ = s.Leave(ctx) // else the removal goes on without its help
		}
		p.out.Store(marked)
	}
}

// supervise starts the agent again where it would do so itself, or systemd would.
func (h *host) supervise() {
	if !h.Running() {
		return
	}
	p := h.process.Load()
	switch err := h.dc.Exited(h.index); {
	case errors.Is(err, store.ErrRejoin):
	case err != nil:
		h.dc.t.Fatalf("%s has ended: %v", h, err)
	case p.fatal.Load():
		h.dc.Kill(h.index)
	case p.out.Load():
		h.dc.Stop(h.index)
	default:
		return
	}
	h.config().Logger.Info("the agent starts again")
	h.start()
}

// down ends the agent in one of the ways of testcluster.Cluster. It starts when all who took it down have called up.
func (h *host) down(end func(*testcluster.Cluster, int)) (up func()) {
	h.outages++
	end(h.dc.Cluster, h.index)
	return func() {
		if h.outages--; h.outages == 0 {
			h.start()
		}
	}
}

// call is a history.Agent.
func (h *host) call(ctx context.Context, method, path, body string) ([]byte, error) {
	p := h.process.Load()
	if p == nil || p.ctx.Err() != nil {
		return nil, history.ErrNotSent
	}
	ctx, cancel := context.WithTimeout(ctx, history.CallLimit)
	defer cancel()
	req := httptest.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(body))
	req.Header.Set("X-Consul-Token", managementToken)
	var resp *http.Response
	var err error
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		defer time.AfterFunc(patience, func() { h.reportStuck(req) }).Stop()
		resp, err = client.Answer(p.api, req)
	}()
	select {
	case <-answered:
	case <-ctx.Done(): // as over a socket, the client does not wait for the handler
		return nil, ctx.Err()
	}
	if err = errors.Join(err, ctx.Err(), p.ctx.Err()); err != nil { // a killed process sends no response
		return nil, err
	}
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = &client.StatusError{Code: resp.StatusCode, Text: string(text)}
	}
	return text, err
}

// reportStuck fails the test for a handler that has long outlasted its request. Its client has only seen a timeout.
func (h *host) reportStuck(req *http.Request) {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder does not fail
	stacks := slices.DeleteFunc(strings.Split(profile.String(), "\n\n"), func(stack string) bool {
		return !strings.Contains(stack, "client.Answer")
	})
	h.dc.t.Errorf("%s %s at %s has not returned within %v. The handlers of all simulations:\n%s",
		req.Method, req.URL, h, patience, strings.Join(stacks, "\n\n"))
}

// history is the ID of the host's cluster with its recoveries, which ClusterID leaves out.
func (h *host) history() string { return h.process.Load().enrollment.Status().History }
