package proxylabels

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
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

// Gate keeps the instance of one route critical until the proxy can serve it. It lasts for one run of its container.
type Gate struct {
	proxy   string    // its container at the previous call
	last    Listener  // see Route.Find
	blocked bool      // the proxy or the container was not healthy at the previous call
	opens   time.Time // the end of the warm-up; zero: it is over
}

// NewGate returns the gate for a container that has started at that time.
func NewGate(r Route, listeners []Listener, started time.Time) *Gate {
	return &Gate{proxy: r.Find(listeners, Listener{}).Container, opens: started.Add(warmUp)}
}

// Deadline is when Apply must be called again without a change; zero: never.
func (g *Gate) Deadline() time.Time { return g.opens }

// Proxy is the name of the proxy's container at the last Apply; "": none.
func (g *Gate) Proxy() string { return g.proxy }

// Apply returns the route's definition with the address, port and checks of its proxy. def has the container's own checks.
func (g *Gate) Apply(def berth.ServiceDefinition, r Route, listeners []Listener, now time.Time) berth.ServiceDefinition {
	proxy := r.Find(listeners, g.last)
	if proxy.Container != "" {
		g.last = proxy
	}
	blocked := proxy.Fault != "" || slices.ContainsFunc(def.Checks, func(c *berth.CheckDefinition) bool {
		return c.Passive && c.Status != berth.StatusPassing
	})
	// The last case is an engine whose clock is ahead.
	if latest := now.Add(warmUp); g.blocked && !blocked || g.proxy != proxy.Container || g.opens.After(latest) {
		g.opens = latest
	}
	if !g.opens.After(now) {
		g.opens = time.Time{}
	}
	g.proxy, g.blocked = proxy.Container, blocked

	def.Address, def.Port = cmp.Or(proxy.Address, def.Address), proxy.Port
	def.Meta = maps.Clone(def.Meta)
	def.Meta[proxied.MetaScheme] = r.SchemeAt(proxy)
	def.Checks = slices.Concat(def.Checks, g.checks(&def, proxy))
	return def
}

func (g *Gate) checks(def *berth.ServiceDefinition, proxy Listener) []*berth.CheckDefinition {
	port := &berth.CheckDefinition{ID: "proxy-port:" + def.ID, Name: "Proxy's port", ServiceID: def.ID}
	port.TCP, port.Interval = net.JoinHostPort(def.Address, strconv.Itoa(def.Port)), berth.Duration(intervalProcess)
	state := &berth.CheckDefinition{ID: berth.DockerCheckPrefix + def.ID + ":proxy", Name: "Proxy's route", ServiceID: def.ID,
		Passive: true, Type: berth.CheckDocker, Status: berth.StatusPassing, Output: "not waiting"}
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
	case g.opens.IsZero():
	case proxy.Container == "" && g.last.Container != "": // until the check of the port has noticed
		state.Status, state.Output = berth.StatusCritical, "container "+g.last.Container+": exited"
	default:
		state.Status, state.Output = berth.StatusCritical, "starting" // as for a HEALTHCHECK, which is no problem
	}
	if proxy.ServiceID == "" {
		return []*berth.CheckDefinition{port, state}
	}
	service := &berth.CheckDefinition{ID: "proxy-service:" + def.ID, Name: "Proxy's service", ServiceID: def.ID}
	service.AliasService = proxy.ServiceID
	return []*berth.CheckDefinition{port, state, service}
}
