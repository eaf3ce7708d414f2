//go:build fault

package fault

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/transport"
)

// The fleet of TestScale grows through these sizes.
var fleetSizes = []int{10, 30, 100, 300, 1000}

const (
	instancesPerHost = 20
	startingHosts    = 500 // at a time, in TestScaleLargest
)

// scale is one run of TestScale.
type scale struct {
	*Cluster
	t     *testing.T
	fleet *fleet
	trans *transport.Transport
	lead  *host
	last  uint64 // index of the last registration
	ports int    // makes each change a new one

	changes, changesPerSecond int // at each size

	rows                     []costs
	forInstances, forStreams float64 // MB that a server's memory has grown by
}

// costs are those of one size. Those of servers are for one of them.
type costs struct {
	hosts                    int
	server, resident, client float64       // MB
	start                    time.Duration // processor time for a host that starts
	idle, change             time.Duration // the same for a second without changes, and for a change
	busy                     float64       // share of a processor that a client agent needs during the changes
	bytes                    float64       // of a change, for one host
	half, last               time.Duration // until half of the hosts, and all of them, have a change
}

// TestScale prints what the number of hosts costs, and what happens when a server or all machines fail.
func TestScale(t *testing.T) {
	s := newScale(t)
	s.changes, s.changesPerSecond = 100, 20
	for _, n := range fleetSizes {
		row := costs{hosts: n}
		s.register(&row)
		s.start(&row)
		s.change(&row)
		s.rows = append(s.rows, row)
	}
	s.table()
	s.law()
	s.listProblems()
	s.loseLeader()
	s.coldStart(true)
	s.coldStart(false)
}

// TestScaleLargest measures the largest size that two CPUs carry. All hosts but the first start with a
// copy of the catalog: sending one to each would take many minutes on one machine.
func TestScaleLargest(t *testing.T) {
	s := newScale(t)
	s.changes, s.changesPerSecond = 30, 1 // each goes to all hosts, which share the servers' CPUs here
	row := costs{hosts: setting(t, "BERTH_HOSTS", 3000, 10, 10000)}
	s.register(&row)
	s.fleet.grow(1)
	s.await(s.last, time.Minute)
	first := s.fleet.hosts[0].position()
	s.fleet.stored = place{Index: first.Index, Mark: first.Mark}
	for n := startingHosts; n < row.hosts; n += startingHosts {
		s.fleet.grow(n)
		s.awaitStreams(time.Minute)
	}
	s.start(&row)
	s.change(&row)
	s.rows = append(s.rows, row)
	s.table()
	s.listProblems()
	s.loseLeader()
}

func newScale(t *testing.T) *scale {
	figures(t)
	key := slices.Repeat([]byte{7}, 32)
	c := newCluster(t, options{servers: 3, clients: 2, key: base64.StdEncoding.EncodeToString(key), configure: func(h *host) {
		h.set(map[string]any{"limits": map[string]any{"rpc_max_conns_per_client": 0}}) // the whole fleet has one address
	}})
	f, err := newFleet(c, key)
	testutil.NoError(t, err)
	t.Cleanup(func() { f.stop(); f.running.Wait() })
	s := &scale{Cluster: c, t: t, fleet: f, trans: f.connect(), lead: c.waitLeader("dc1", 10*time.Second)}
	t.Cleanup(s.trans.Close)
	return s
}

// instance registers one container as the registrator does.
func (s *scale) instance(host, n int) *berth.Registration {
	s.ports++
	name, engine := fmt.Sprintf("host-%d", host), fmt.Sprintf("%x", sha256.Sum256([]byte{byte(host), byte(host >> 8)}))[:36]
	id, started := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, s.ports))), time.Now().UTC().Format(time.RFC3339Nano)
	return &berth.Registration{Node: name, Address: fmt.Sprintf("10.%d.%d.1", host>>8, host&255), Service: &berth.ServiceInstance{
		ID: fmt.Sprintf("%s:web-%d:80", name, n), Name: fmt.Sprintf("web-%d", (host+n)%500), Port: 1024 + s.ports%60000, Tags: []string{"v2", "blue"},
		Meta: map[string]string{
			berth.MetaSource: berth.SourceDocker, berth.MetaOwner: engine + "/" + id + "/" + started, berth.MetaContainer: id[:12], berth.MetaStarted: started,
			berth.MetaEngine: engine, berth.MetaImage: "registry.example/web:2", berth.MetaProto: "tcp",
		},
	}}
}

// register registers the instances of the hosts that will start.
func (s *scale) register(r *costs) {
	before := s.memory()
	for i := len(s.fleet.hosts); i < r.hosts; i++ {
		var all []*berth.Registration
		for k := range instancesPerHost {
			all = append(all, s.instance(i, k))
		}
		s.last = s.write(all...)
	}
	s.await(s.last, 30*time.Second)
	s.eventually(10*time.Second, func() error {
		b, err := s.clients[1].get(fmt.Sprintf("/v1/catalog/node/host-%d?stale", r.hosts-1))
		if err == nil && len(b) < 10 {
			err = fmt.Errorf("the client agent lacks host %d", r.hosts-1)
		}
		return err
	})
	s.forInstances += s.memory() - before
}

// start starts new hosts and then measures all of them at rest.
func (s *scale) start(r *costs) {
	more, before := r.hosts-len(s.fleet.hosts), s.memory()
	cpu, at := s.cpu(), time.Now()
	s.fleet.grow(r.hosts)
	s.awaitStreams(time.Minute)
	starting, took := s.cpu()-cpu, time.Since(at)
	r.server = s.memory()
	s.forStreams += r.server - before

	cpu, at = s.cpu(), time.Now()
	time.Sleep(3 * time.Second)
	r.idle = time.Duration(float64(s.cpu()-cpu) / time.Since(at).Seconds())
	r.start = (starting - time.Duration(float64(r.idle)*took.Seconds())) * time.Duration(len(s.servers)) / time.Duration(more)
	s.t.Logf("%d hosts follow; the last %d started within %v", r.hosts, more, took.Round(time.Millisecond))
}

// change measures a steady rate of changes.
func (s *scale) change(r *costs) {
	n := r.hosts
	cpu, client, at, sent := s.cpu(), s.clients[1].cpu(), time.Now(), s.fleet.bytes.Load()
	var began []time.Time
	var index []uint64
	tick := time.NewTicker(time.Second / time.Duration(s.changesPerSecond))
	defer tick.Stop()
	for i := range s.changes {
		<-tick.C
		began = append(began, time.Now())
		index = append(index, s.write(s.instance(i%n, i%instancesPerHost)))
	}
	s.await(index[s.changes-1], 20*time.Second)
	r.change = (s.cpu() - cpu - time.Duration(float64(r.idle)*time.Since(at).Seconds())) / time.Duration(s.changes)
	r.busy = (s.clients[1].cpu() - client).Seconds() / time.Since(at).Seconds()
	r.bytes = float64(s.fleet.bytes.Load()-sent) / float64(s.changes*n)
	r.half, r.last = s.delays(began, index)
	r.client, _ = s.clients[1].memory(s.t)
	_, r.resident = s.lead.memory(s.t)
}

// delays gives the times until half of the hosts and until all had a change, as medians of all changes.
func (s *scale) delays(began []time.Time, index []uint64) (half, all time.Duration) {
	var halves, lasts []time.Duration
	for i := range index {
		var took []time.Duration
		for _, h := range s.fleet.hosts {
			took = append(took, h.when(index[i]).Sub(began[i]))
		}
		slices.Sort(took)
		halves, lasts = append(halves, took[len(took)/2]), append(lasts, took[len(took)-1])
	}
	slices.Sort(halves)
	slices.Sort(lasts)
	return halves[len(halves)/2], lasts[len(lasts)/2]
}

func (s *scale) table() {
	s.t.Logf("%d instances on each host, %d changes/s; everything shares the %d processors of this machine", instancesPerHost, s.changesPerSecond, runtime.NumCPU())
	s.t.Log("       |   memory in use (resident), MB | processor time of a server for         | client agent | bytes to  | a change is on")
	s.t.Log(" hosts |           server  client agent |  a new host  an idle second  a change  | is busy      | each host | half  all hosts")
	for _, r := range s.rows {
		s.t.Logf("%6d | %8.1f (%4.0f)  %12.1f | %11v %15v %9v  | %11.1f%% | %9.0f | %4v  %v", r.hosts, r.server, r.resident, r.client, r.start.Round(100*time.Microsecond),
			r.idle.Round(time.Millisecond), r.change.Round(100*time.Microsecond), 100*r.busy, r.bytes, r.half.Round(time.Millisecond), r.last.Round(time.Millisecond))
	}
}

// law prints how the costs grow.
func (s *scale) law() {
	per := float64(len(s.servers)) // hosts for each stream of a server
	of := func(f func(costs) float64) (fixed, each float64) {
		var x, y []float64
		for _, r := range s.rows {
			x, y = append(x, float64(r.hosts)/per), append(y, f(r))
		}
		return line(x, y)
	}
	idle, idleEach := of(func(r costs) float64 { return r.idle.Seconds() })
	change, changeEach := of(func(r costs) float64 { return r.change.Seconds() })
	client, clientEach := of(func(r costs) float64 { return r.client })
	clientEach /= per * instancesPerHost
	most := s.rows[len(s.rows)-1]
	forStream, forInstance := s.forStreams/float64(most.hosts)*per, s.forInstances/float64(most.hosts)/instancesPerHost
	s.t.Logf("a server needs %.1f KB for an instance and %.0f KB for a stream; each second %.0f ms of a processor, and %.2f ms for a stream; for a change %.1f ms, and %.3f ms for a stream",
		1e3*forInstance, 1e3*forStream, 1e3*idle, 1e3*idleEach, 1e3*change, 1e3*changeEach)
	s.t.Logf("a client agent needs %.0f MB, and %.1f KB for an instance", client, 1e3*clientEach)
}

// line fits y = a + b*x.
func line(x, y []float64) (a, b float64) {
	var sx, sy, sxx, sxy float64
	for i := range x {
		sx, sy, sxx, sxy = sx+x[i], sy+y[i], sxx+x[i]*x[i], sxy+x[i]*y[i]
	}
	n := float64(len(x))
	b = (n*sxy - sx*sy) / (n*sxx - sx*sx)
	return (sy - b*sx) / n, b
}

// await waits until all hosts have the change with an index, and returns the time at which the last one had it.
func (s *scale) await(index uint64, limit time.Duration) (last time.Time) {
	s.t.Helper()
	testutil.Eventually(s.t, limit, 10*time.Millisecond, func() error {
		missing := 0
		for _, h := range s.fleet.hosts {
			at := h.when(index)
			if at.IsZero() {
				missing++
			}
			if at.After(last) {
				last = at
			}
		}
		if missing > 0 {
			return fmt.Errorf("%d hosts lack change %d", missing, index)
		}
		return nil
	})
	return last
}

// awaitStreams waits until each host follows a change stream, and has the whole catalog.
func (s *scale) awaitStreams(limit time.Duration) {
	s.t.Helper()
	testutil.Eventually(s.t, limit, 10*time.Millisecond, func() error {
		for _, h := range s.fleet.hosts {
			if at := h.position(); at.Feed == "" || at.Index < s.last {
				return fmt.Errorf("%s lacks change %d", h.name, s.last)
			}
		}
		return nil
	})
}

// write registers instances at the leader, as soon as there is one.
func (s *scale) write(all ...*berth.Registration) (index uint64) {
	s.t.Helper()
	s.eventually(time.Minute, func() (err error) {
		if index, err = register(s.t.Context(), s.trans, s.lead, all...); err != nil {
			if now, none := s.leader("dc1"); none == nil {
				s.lead = now
			}
		}
		return err
	})
	s.fleet.leader.Store(s.lead)
	return index
}

// next returns when the next change was accepted, and when the last host had it.
func (s *scale) next() (accepted, last time.Time) {
	index := s.write(s.instance(0, 0))
	return time.Now(), s.await(index, 2*time.Minute)
}

// loseLeader kills the leader while all hosts follow.
func (s *scale) loseLeader() {
	lost := s.lead
	before, resumed := s.streams()
	at := time.Now()
	lost.Kill()
	accepted, last := s.next()
	snapshots, now := s.streams()
	s.t.Logf("the leader is killed: the next change is accepted after %v, the last of %d hosts has it after %v; %d hosts went to another server, and %d of them needed a snapshot",
		accepted.Sub(at).Round(time.Millisecond), len(s.fleet.hosts), last.Sub(at).Round(time.Millisecond), now-resumed+snapshots-before, snapshots-before)
	lost.Start()
	s.waitVoters(len(s.servers), time.Minute)
}

// coldStart kills everything and starts everything at once.
func (s *scale) coldStart(disks bool) {
	for _, h := range s.hosts {
		h.Kill()
	}
	s.fleet.powerCut(disks)
	at := time.Now()
	for _, h := range s.hosts {
		h.Start()
	}
	s.fleet.boot()
	accepted, last := s.next()
	snapshots, resumed := s.streams()
	sent := float64(s.fleet.bytes.Load())
	what := "all machines start at once"
	if !disks {
		what += ", and no host has a copy of the catalog"
	}
	s.t.Logf("%s: the next change is accepted after %v, the last host has it after %v; %d streams began with a snapshot and %d did not, %.0f KB for each host",
		what, accepted.Sub(at).Round(time.Millisecond), last.Sub(at).Round(time.Millisecond), snapshots, resumed, sent/1e3/float64(len(s.fleet.hosts)))
}

// streams counts those that began with a snapshot, and those that did not need one.
func (s *scale) streams() (snapshots, resumed int) {
	for _, h := range s.fleet.hosts {
		h.mu.Lock()
		snapshots, resumed = snapshots+h.snapshots, resumed+h.resumed
		h.mu.Unlock()
	}
	return snapshots, resumed
}

// memory is the mean of the servers.
func (s *scale) memory() (live float64) {
	for _, h := range s.servers {
		one, _ := h.memory(s.t)
		live += one / float64(len(s.servers))
	}
	return live
}

// cpu is the mean of the servers.
func (s *scale) cpu() (mean time.Duration) {
	for _, h := range s.servers {
		mean += h.cpu() / time.Duration(len(s.servers))
	}
	return mean
}

// memory gives the MB that a process uses after a garbage collection, and those that it has from the machine.
func (h *host) memory(t *testing.T) (live, resident float64) {
	t.Helper()
	b, err := h.get("/debug/pprof/heap?gc=1&debug=1")
	testutil.NoError(t, err)
	for line := range strings.Lines(string(b)) {
		for _, of := range []string{"HeapAlloc", "Stack"} {
			var n float64
			if _, err := fmt.Sscanf(line, "# "+of+" = %f", &n); err == nil {
				live += n / 1e6
			}
		}
	}
	u, err := h.usage()
	testutil.NoError(t, err)
	return live, float64(u.rss) / 1e3
}

// cpu is the processor time that a host's process has taken.
func (h *host) cpu() time.Duration {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", h.pid()))
	_, rest, _ := strings.Cut(string(b), ") ")
	f := strings.Fields(rest)
	if len(f) < 13 {
		return 0
	}
	var user, sys int
	_, _ = fmt.Sscan(f[11]+" "+f[12], &user, &sys)
	return time.Duration(user+sys) * 10 * time.Millisecond
}
