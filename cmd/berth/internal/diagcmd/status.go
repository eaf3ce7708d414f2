package diagcmd

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/hostinit"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/problems"
	"berth/internal/problems/notify"
)

var statusSpecs = []cli.Spec{{
	Name: "status", Synopsis: "Show this host, the cluster and the open problems",
	Help: "What cannot be read is shown as unknown. The exit status is 0 if the agent responds, and 1 if not.\n" +
		"`berth doctor` has the remedies, and an exit status for problems.",
	New: cli.Showing((*cli.FlagSet).HTTP, statusCommand),
}}

// statusTimeout is short, because people ask for the status when something hangs.
const statusTimeout = 4 * time.Second

// hostChecksTimeout is longer, because only a query's timeout shows that a firewall drops it.
const hostChecksTimeout = 15 * time.Second

// overview is what `berth status` shows. What could not be read is nil or empty, and has an entry in Unknown.
type overview struct {
	Host     hostOverview
	Cluster  clusterOverview
	Problems []problems.Problem
	Health   []string          `json:",omitempty"` // the agent's own complaints, if Problems may lack them
	Partial  bool              // ACLs may hide members, instances or problems
	Unknown  map[string]string // the reasons, by field

	left *problems.Problem // why this host is in no cluster; nil for a member
	mu   sync.Mutex        // guards Partial and Unknown
}

type hostOverview struct {
	Name, Role, Version, Address string

	Docker    string // "connected", "not found", "off", or what is wrong
	DNS       []string
	Domain    string
	Resolver  *doctor.Installation
	Errors    []string `json:",omitempty"` // in /etc/berth, which fail a start or a reload
	Instances tally

	NeedsRestart []string `json:",omitempty"` // the options that a reload could not apply
}

type clusterOverview struct {
	Datacenter       string
	Leader           *string // its address; "" if there is none
	LeaderName       string
	Servers, Members tally
	Encrypted        *bool // gossip
	FailureTolerance *int
	OtherDatacenters []string
	Services         *int
	Instances        tally
	Backup           *apitypes.Backup
	Receivers        []string                  // the living hosts that have a receiver of notifications
	ClockSkew        map[string]berth.Duration `json:",omitempty"` // by host: how far it is ahead of the leader
}

// errFiltered says that ACLs may have emptied a list.
var errFiltered = errors.New("ACLs hide the entries")

// tally counts members or instances by status.
type tally map[string]int

func statusCommand(e *cli.Env, args []string) int {
	if len(args) > 0 {
		return e.Errorf("Error: status takes no arguments; `berth explain NAME` shows one service or container")
	}
	e.Agent.Warn = nil // each line says what it lacks
	o := &overview{Unknown: map[string]string{}}
	err := o.read(*e)
	if l := o.Cluster.Leader; l != nil && *l == "" && o.Problems != nil && len(o.Problems) == 0 { // it has just found one
		o = &overview{Unknown: map[string]string{}}
		err = o.read(*e)
	}
	if _, local := e.Agent.LocalPort(); local {
		o.Host.Errors = configErrors(hostinit.ConfigDir, err != nil)
	}
	e.Result(o)
	o.print(e)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	return 0
}

// read fails only if no agent responds.
func (o *overview) read(e cli.Env) error {
	unlimited := e
	var cancel context.CancelFunc
	e.Ctx, cancel = context.WithTimeout(e.Ctx, statusTimeout)
	defer cancel()
	o.readResolver(&e)
	build, err := e.Agent.Agent().Version(e.Ctx)
	if err != nil {
		if !errors.As(err, new(*client.StatusError)) {
			o.fail("Agent", err)
			return err
		}
	}
	o.Host.Version = build.SHA
	var members []berth.Member
	var health apitypes.ProcessHealth
	var datacenters []string
	var wg sync.WaitGroup
	wg.Go(func() { o.readSelf(&e); o.readInstances(&e) })
	wg.Go(func() { members = o.readMembers(&e) })
	wg.Go(func() { o.readLeader(&e) })
	wg.Go(func() { o.readBackup(&e) })
	wg.Go(func() { o.readProblems(&e, unlimited) })
	wg.Go(func() {
		health, _, _ = get(o, &e, "Health", func(c *client.Client) (apitypes.ProcessHealth, error) {
			return c.Health().Process(e.Ctx, "")
		})
	})
	wg.Go(func() {
		datacenters, _, _ = get(o, &e, "OtherDatacenters", func(c *client.Client) ([]string, error) {
			return c.Catalog().Datacenters(e.Ctx)
		})
	})
	wg.Wait()
	if len(datacenters) > 0 { // the agent's own is first
		o.Cluster.Datacenter, o.Cluster.OtherDatacenters = cmp.Or(o.Cluster.Datacenter, datacenters[0]), datacenters[1:]
	}
	for _, m := range members {
		if leader := o.Cluster.Leader; leader != nil && *leader == net.JoinHostPort(m.Addr, m.Tags["port"]) {
			o.Cluster.LeaderName = m.Name
		}
	}
	for _, p := range o.Problems {
		if p.Kind == problems.KindLeft { // its gossip has only itself, which is no cluster
			o.left, o.Cluster = &p, clusterOverview{}
			o.Unknown["Members"] = p.Why
		}
	}
	if o.Problems == nil {
		o.Health = append(health.Problems, health.Warnings...)
	}
	return nil
}

// get reads one field. hidden reports that ACLs may have left entries out.
func get[T any](
	o *overview, e *cli.Env, field string, request func(*client.Client) (T, error),
) (out T, ok, hidden bool) {
	agent := e.Agent.Stale().Live() // the requests run in parallel, and each needs its own verdict
	agent.Hidden = new(atomic.Bool)
	agent.Warn = func(text string) { hidden = hidden || text == client.WarningFiltered }
	out, err := request(agent)
	if err != nil {
		o.fail(field, err)
	}
	return out, err == nil, hidden || agent.Hidden.Load()
}

// fail records in a few words why a field is unknown.
func (o *overview) fail(field string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var refused *client.StatusError
	switch {
	case errors.Is(err, errFiltered), client.HasStatus(err, http.StatusForbidden):
		o.Unknown[field], o.Partial = "hidden by ACLs", true
		if errors.Is(err, client.ErrACLNotFound) {
			o.Unknown[field] = "the token is unknown or has expired"
		}
	case errors.Is(err, context.DeadlineExceeded):
		o.Unknown[field] = "no response in " + statusTimeout.String()
	case errors.As(err, &refused) && refused.Text != "":
		o.Unknown[field] = refused.Text
	default:
		o.Unknown[field] = err.Error()
	}
}

// credible reports whether a list of n entries says anything. One that ACLs may have emptied does not.
func (o *overview) credible(field string, n int, hidden bool) bool {
	if hidden && n == 0 {
		o.fail(field, errFiltered)
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.Partial = o.Partial || hidden
	return true
}

func (o *overview) readResolver(e *cli.Env) {
	var err error
	if _, local := e.Agent.LocalPort(); !local {
		err = errors.New("the agent is on another host")
	} else if e.InPlainContainer() {
		err = errors.New("this command runs in a container")
	} else if o.Host.Resolver, err = doctor.Installed(new(hostdns.Host)); err == nil && e.Image != nil {
		o.Host.Resolver.Notes = nil // a sidecar has the host's record, but not the files that it names
	}
	if err != nil {
		o.fail("Resolver", err)
	}
}

func (o *overview) readSelf(e *cli.Env) {
	self, ok, _ := get(o, e, "Host", func(c *client.Client) (apitypes.AgentSelf, error) {
		return c.Agent().Self(e.Ctx)
	})
	if !ok {
		return
	}
	o.Cluster.Datacenter = self.Config.Datacenter
	o.Cluster.Encrypted = new(self.Stats["serf_lan"]["encrypted"] == "true")
	h := &o.Host
	h.Name, h.Address, h.Role = self.Config.NodeName, self.Member.Addr, "client"
	if self.Stats["consul"]["server"] == "true" {
		h.Role = "server"
	}
	h.NeedsRestart = self.DebugConfig.NeedsRestart
	h.Docker = "off"
	if docker, on := self.Stats["docker"]; on {
		h.Docker = o.dockerState(e, docker["connected"] == "false")
	}
	h.DNS, h.Domain = []string{}, strings.TrimSuffix(self.DebugConfig.DNSDomain, ".")
	for _, addr := range self.DebugConfig.DNSAddrs {
		addr = strings.TrimPrefix(strings.TrimPrefix(addr, "tcp://"), "udp://")
		if !slices.Contains(h.DNS, addr) {
			h.DNS = append(h.DNS, addr)
		}
	}
}

// dockerState relies on the warning that the agent adds to its containers while it cannot read the engine.
// A host without Docker is healthy, so its engine is absent without a warning.
func (o *overview) dockerState(e *cli.Env, absent bool) string {
	state, agent := "connected", *e.Agent
	if absent {
		state = "not found"
	}
	agent.Warn = func(text string) {
		if text != client.WarningFiltered {
			state = text
		}
	}
	if _, err := agent.Agent().Containers(e.Ctx, client.ContainerQuery{}); err != nil {
		o.fail("Docker", err)
		return ""
	}
	return state
}

func (o *overview) readInstances(e *cli.Env) {
	all, ok, hidden := get(o, e, "Instances", func(c *client.Client) (apitypes.Fleet, error) {
		return c.Catalog().Fleet(e.Ctx)
	})
	if ok && !hidden && len(all.Nodes) == 0 { // any leader registers itself
		o.fail("Instances", errors.New("the agent has no catalog yet"))
		return
	}
	here, everywhere, services := tally{}, tally{}, map[string]bool{}
	for _, x := range inventory.Instances(all) {
		if x.Service == berth.ConsulServiceName { // the servers have a line of their own
			continue
		}
		services[strings.ToLower(x.Service)] = true
		everywhere[x.Status]++
		if x.Node == o.Host.Name {
			here[x.Status]++
		}
	}
	if !ok || !o.credible("Instances", len(services), hidden) {
		return
	}
	o.Cluster.Services, o.Cluster.Instances = new(len(services)), everywhere
	if o.Host.Name != "" && o.credible("Instances", len(here), hidden) {
		o.Host.Instances = here
	}
}

func (o *overview) readMembers(e *cli.Env) []berth.Member {
	members, ok, hidden := get(o, e, "Members", func(c *client.Client) ([]berth.Member, error) {
		return c.Agent().Members(e.Ctx, client.MemberQuery{})
	})
	if !ok || !o.credible("Members", len(members), hidden) {
		return nil
	}
	servers, receivers := tally{}, []string{}
	o.Cluster.Members, o.Cluster.ClockSkew = tally{}, map[string]berth.Duration{}
	for _, m := range members {
		o.Cluster.Members[m.Status.String()]++
		if skew, err := time.ParseDuration(m.Tags[problems.TagClockSkew]); err == nil && m.Status == berth.MemberAlive {
			o.Cluster.ClockSkew[m.Name] = berth.Duration(skew)
		}
		if m.Tags[notify.Tag] != "" && m.Status == berth.MemberAlive {
			receivers = append(receivers, m.Name)
		}
		if m.Tags["role"] == "consul" {
			servers[m.Status.String()]++
		}
	}
	if o.credible("Members", len(servers), hidden) {
		o.Cluster.Servers = servers
	}
	if len(receivers) > 0 || !hidden {
		slices.Sort(receivers)
		o.Cluster.Receivers = receivers
	}
	return members
}

func (o *overview) readLeader(e *cli.Env) {
	leader, ok, _ := get(o, e, "Leader", func(c *client.Client) (string, error) {
		return c.Health().Leader(e.Ctx)
	})
	if ok {
		o.Cluster.Leader = &leader
	}
	if leader == "" { // the next request would wait for an election
		o.fail("FailureTolerance", errors.New("no leader is known"))
		return
	}
	state, ok, _ := get(o, e, "FailureTolerance", func(c *client.Client) (apitypes.AutopilotState, error) {
		return c.Operator().AutopilotState(e.Ctx)
	})
	if ok {
		o.Cluster.FailureTolerance = &state.FailureTolerance
	}
}

// readProblems asks the agent through e, and then examines this host through host.
func (o *overview) readProblems(e *cli.Env, host cli.Env) {
	d := diagnoseAll(e)
	if d.err != nil {
		o.fail("Problems", d.err)
		return
	}
	var cancel context.CancelFunc
	host.Ctx, cancel = context.WithTimeout(host.Ctx, hostChecksTimeout)
	defer cancel()
	d.problems = withHostProblems(&host, slices.DeleteFunc(d.problems, problems.Problem.IsNote), "", true)
	if host.Ctx.Err() != nil {
		o.fail("Problems", errors.New("the checks did not finish; run `berth doctor`"))
		if len(d.problems) == 0 {
			return
		}
	}
	if o.credible("Problems", len(d.problems), d.partial) {
		problems.Sort(d.problems)
		o.Problems = d.problems
	}
}
