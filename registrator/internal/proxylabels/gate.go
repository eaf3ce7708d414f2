package proxylabels

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/proxied"
)

const (
	// warmUp is how long a proxy gets to learn of a container. Traefik applies changes at most every 2 s, and responds
	// with 404 until then.
	warmUp = 3 * time.Second

	// The intervals of the check of the proxy's port. A container that has started needs few, since the engine announces its end.
	intervalProcess   = 2 * time.Second
	intervalContainer = 10 * time.Second
)

// Container is the state of a route's container.
type Container struct {
	Started   time.Time
	Running   bool // and neither paused nor stopping
	Unhealthy bool // by its HEALTHCHECK
}

// Gate keeps the instance of one route critical until the proxy can serve it, and without its name until the proxy has
// done so. It marks the instance when the proxy no longer does. It lasts as long as its container.
type Gate struct {
	proof
	applied bool      // Apply has been called
	proxy   string    // its container at the previous call
	last    Listener  // see Route.Find
	blocked bool      // the proxy lacked the route at the previous call, as far as its health and the container's tell
	opens   time.Time // the end of the warm-up; zero: it is over
}

// NewGate returns a gate that begins with the verdict v.
func NewGate(v Verdict) *Gate { return &Gate{proof: proof{verdict: v}} }

// Deadline is when Apply and Begin must be called again without a change; zero: never.
func (g *Gate) Deadline() time.Time {
	if g.wanted {
		return g.retry
	}
	return g.opens
}

// Proxy is the name of the proxy's container at the last Apply; "": none.
func (g *Gate) Proxy() string { return g.proxy }

// Apply returns the route's definition with the address, port and checks of its proxy. def has the host's address and the
// container's own checks.
func (g *Gate) Apply(def berth.ServiceDefinition, r Route, c Container, listeners []Listener, now time.Time) berth.ServiceDefinition {
	g.aim(r, r.targets(listeners, def.Address))
	if !r.NeedsProof {
		g.waive()
	}
	proxy, scheme := g.locate(listeners)
	failing := slices.ContainsFunc(def.Checks, func(c *berth.CheckDefinition) bool {
		return c.Passive && c.Status == berth.StatusCritical
	})
	routed := r.Wakes || c.Running && c.Unhealthy && r.ignoresHealth()
	g.warmUp(c, proxy, proxy.Fault != "" || !routed && !passes(def.Checks), now)

	ready := c.Running && (!failing || routed && c.Unhealthy)
	g.plan(ready, proxy, now)
	// A name that was taken without proof keeps working while its proxy is asked.
	undecided := g.verdict.Proof == proxied.Pending || g.replaced() && g.verdict != Verdict{}

	def.Address, def.Port = cmp.Or(proxy.Address, def.Address), proxy.Port
	def.Meta = maps.Clone(def.Meta)
	def.Meta[proxied.MetaScheme] = scheme
	if routed {
		def.Meta[proxied.MetaRouted] = "true"
	}
	if g.expiring && c.Running { // no trial would notice a renewal while the container is stopped
		def.Meta[proxied.MetaExpires] = g.verdict.Expires.UTC().Format(time.RFC3339)
	}
	mark(&def, g.verdict)
	if !g.verdict.LeftAlone { // else no request depends on what berth takes for the proxy
		def.Checks = slices.Concat(def.Checks, g.checks(&def, proxy, ready && undecided))
	}
	return def
}

// waive drops what only matters for a name that needs a proof.
func (g *Gate) waive() {
	if !g.proven() {
		g.verdict = Verdict{}
	}
	g.verdict.Why, g.expiring = "", false
}

// plan decides whether trials are wanted. ready says that the container can take requests.
func (g *Gate) plan(ready bool, proxy Listener, now time.Time) {
	proxyDown := proxy.Fault != "" || (proxy.Container == "" && g.verdict.Target.ID != "")
	g.wanted = ready && g.route.NeedsProof && g.opens.IsZero() && !(g.proven() && proxyDown) // its checks tell that
	if !g.wanted {
		g.failing = time.Time{}
	}
	switch asleep := g.route.Sleeps && !ready; {
	case asleep && g.lapsed(): // one more request costs nothing when another has just woken it
		g.retry = time.Time{}
	case asleep && g.proven():
		g.rest(now)
	}
}

// passes reports whether the checks that follow from the container's state pass.
func passes(checks []*berth.CheckDefinition) bool {
	return !slices.ContainsFunc(checks, func(c *berth.CheckDefinition) bool { return c.Passive && c.Status != berth.StatusPassing })
}

// ignoresHealth reports whether the route's proxy keeps it while the container's HEALTHCHECK fails. Only Traefik does not.
func (r Route) ignoresHealth() bool { return !slices.Contains(r.proxies, traefik) }

// locate returns the proxy that has served the name, or else the likeliest one, and the scheme of the name there.
func (g *Gate) locate(listeners []Listener) (proxy Listener, scheme string) {
	if served := g.verdict.Target; served.Port != 0 {
		proxy, scheme = served.listener(listeners), served.Scheme()
	} else {
		proxy = g.route.Find(listeners, g.last)
		scheme = g.route.SchemeAt(proxy)
	}
	if proxy.Container != "" {
		g.last = proxy
	}
	return proxy, scheme
}

// End takes the result of a trial, unless the container or the proxies have changed meanwhile. Apply must follow.
func (g *Gate) End(trial Trial, v Verdict, now time.Time) {
	proxyGone := g.proxy == "" && g.last.Container != ""
	v.Starting = v.Starting || proxyGone
	if g.learn(trial, v, now) && g.verdict.Target.Port != 0 { // a proxy that has served the name needs no warm-up
		g.proxy, g.last, g.blocked = g.verdict.Target.Container, Listener{}, false
	}
}

// warmUp gives the proxy time after each event that makes it load the route.
func (g *Gate) warmUp(c Container, proxy Listener, blocked bool, now time.Time) {
	if !g.applied {
		g.proxy = proxy.Container
	}
	switch latest := now.Add(warmUp); {
	case g.blocked && !blocked, g.proxy != proxy.Container:
		g.opens = latest
	case !g.applied, !c.Started.Equal(g.started) && !g.route.Wakes:
		g.opens = c.Started.Add(warmUp)
		if g.opens.After(latest) { // the engine's clock is ahead
			g.opens = latest
		}
	}
	if g.opens.After(now) {
		g.Retry()
	} else {
		g.opens = time.Time{}
	}
	g.applied, g.started, g.proxy, g.blocked = true, c.Started, proxy.Container, blocked
}

// checks returns those of the proxy. undecided keeps the instance critical until a trial has ended.
func (g *Gate) checks(def *berth.ServiceDefinition, proxy Listener, undecided bool) []*berth.CheckDefinition {
	port := &berth.CheckDefinition{ID: proxied.PortCheckID(def.ID), Name: "Proxy's port", ServiceID: def.ID, Backend: proxy.Backend}
	port.TCP, port.Interval = net.JoinHostPort(def.Address, strconv.Itoa(def.Port)), berth.Duration(intervalProcess)
	state := &berth.CheckDefinition{ID: proxied.RouteCheckID(def.ID), Name: "Proxy's route", ServiceID: def.ID,
		Passive: true, Type: berth.CheckDocker, Status: berth.StatusPassing, Output: "not waiting"}
	port.Notes = strings.TrimSpace(g.last.Container + " " + g.last.ID)
	state.Notes = port.Notes
	switch {
	case proxy.Container == "" && g.last.Container != "":
		port.Name = "Proxy's port, which the container " + g.last.Container + " had"
	case proxy.Container == "":
		port.Name = "Proxy's port, which no container publishes"
	case g.opens.IsZero():
		port.Interval, port.Status = berth.Duration(intervalContainer), berth.StatusPassing
	}
	switch {
	case proxy.Fault != "":
		state.Status, state.Output = berth.StatusCritical, "container "+proxy.Container+": "+proxy.Fault
	case g.opens.IsZero() && !undecided:
	case proxy.Container == "" && g.last.Container != "": // until the check of the port has noticed
		state.Status, state.Output = berth.StatusCritical, "container "+g.last.Container+": exited"
	default:
		state.Status, state.Output = berth.StatusCritical, "starting" // as for a HEALTHCHECK, which is no problem
	}
	if proxy.ServiceID == "" {
		return []*berth.CheckDefinition{port, state}
	}
	service := &berth.CheckDefinition{ID: proxied.ServiceCheckID(def.ID), Name: "Proxy's service", ServiceID: def.ID}
	service.AliasService = proxy.ServiceID
	return []*berth.CheckDefinition{port, state, service}
}
