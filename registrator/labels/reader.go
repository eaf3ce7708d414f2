// Package labels says what a container's settings ask for: a Reader turns labels and environment variables, with the
// ports and addresses that the engine shows, into service definitions and into the reasons for what is left out.
// Reading depends on its arguments alone: there is no clock, network, file or engine in this package.
package labels

import (
	"fmt"
	"maps"
	"net/netip"
	"time"

	"berth"
	"berth/registrator/internal/constraint"
	"berth/registrator/internal/proxylabels"
	"berth/registrator/internal/tagtemplate"
)

// Reader reads containers' settings by the rules of its Options. Its methods may be called from any goroutine.
type Reader struct {
	opts   Options
	filter *constraint.Constraint
	tags   *tagtemplate.Template
}

// NewReader reports all that is wrong with o, which has its defaults. httpGet fetches a URL for templates in o.Tags;
// it is only called when AllowTemplateHTTP is set.
func NewReader(o Options, httpGet func(url string) []byte) (*Reader, error) {
	if err := o.Complete(); err != nil {
		return nil, err
	}
	filter, err := constraint.Parse(o.Constraint)
	if err != nil {
		return nil, fmt.Errorf("constraint: %w", err)
	}
	if !o.AllowTemplateHTTP {
		httpGet = tagtemplate.NoHTTP
	}
	tags, err := tagtemplate.Parse(o.Tags, httpGet)
	if err != nil {
		return nil, fmt.Errorf("tags: %w", err)
	}
	return &Reader{o, filter, tags}, nil
}

// Tags runs the template of Options.Tags on the engine's inspect object of a container. It may wait for the network:
// the result belongs into Container.Tags.
func (r *Reader) Tags(inspect any) (string, error) { return r.tags.Run(inspect) }

// Admits reports whether Options.Constraint holds for c.
func (r *Reader) Admits(c *Container) bool {
	return r.filter == nil || r.filter.Match(c.forConstraint())
}

func (c *Container) forConstraint() constraint.Container {
	return constraint.Container{Name: c.Name, Image: c.Image, Labels: c.Labels}
}

// Result is what a container's settings, ports and addresses come to.
type Result struct {
	Instances []Instance
	Proxied   []Proxied
	Listeners []proxylabels.Listener // at which the container may be the proxy of others
	Lifecycle
	Ports          []berth.PortReport
	Reason, Detail string   // why there are no instances
	Network        string   // whose address is registered, and why this network
	Dropped        []string // settings that have no effect, and why
	Hints          []string // what is probably not as meant: misspelt keys, changed names
	Meant          []string // the service names in keys that are misspelt
	Misspelt       []string // those of Hints that are about a misspelt key
	Unusable       []string // those of Hints that are about a setting without effect
	Named          []string // the service names that settings ask for, whether or not they are registered
	Exported       []string // names of the variables that have become metadata
	PassedOver     []string // names of the variables that Options.StrictEnv leaves to the container's program

	Naming *berth.Naming // set if the container is left out because it has no name
}

// Instance is one service instance, without the checks that follow from the container's state.
type Instance struct {
	Definition berth.ServiceDefinition
	UseHealth  bool                   // the image's HEALTHCHECK counts
	Heartbeat  *berth.CheckDefinition // TTL check that passes while the container runs
	Endpoint   Socket                 // of the container itself, where checks go; zero: nowhere
	At         Socket                 // where it is registered
	Literal    bool                   // a label spells that address out
	Second     Socket                 // where it is registered in the other address family, if the IP is valid
	Bindings   []Socket               // where its port is published
	port       Port
}

// Lifecycle is what a container says about its end; zero values: nothing.
type Lifecycle struct {
	Deregister       string // one of DeregisterAlways, DeregisterOnSuccess, DeregisterNever
	DeregisterOnStop *bool
	Drain            *time.Duration
}

// Read returns what c asks for on host. network is c.Networking, or that of the container whose network c shares.
func (r *Reader) Read(c *Container, network *Networking, host Host) Result {
	selfAddress := host.dropOwnAddresses(r.opts.RemoteAgent)
	if ip := ParseAddr(r.opts.IP); ip.Is4() {
		host.IPv4 = ip
	} else if ip.IsValid() {
		host.IPv6 = ip
	}
	for _, ip := range []*netip.Addr{&host.IPv4, &host.IPv6} {
		if r.opts.Unfit(*ip) != "" {
			*ip = netip.Addr{}
		}
	}
	read := func(version *Container, suggestions map[string]suggestion) *builder {
		b := &builder{filter: r.filter, trial: version != c,
			locator: locator{opts: &r.opts, c: version, net: network, host: host, selfAddress: selfAddress}}
		if network == &c.Networking {
			b.net = &version.Networking
		}
		b.keys = r.opts.settingsOf(version, network.Networks)
		maps.Copy(b.keys.suggestions, suggestions)
		b.reportSpelling()
		b.build()
		return b
	}
	b := read(c, nil)
	if len(b.keys.suggestions) > 0 {
		tried := tryOut(c, b.keys.suggestions, func(changed *Container) *settings { return read(changed, nil).keys })
		if !maps.Equal(tried, b.keys.suggestions) {
			b = read(c, tried)
		}
	}
	b.out.Named, b.out.Listeners = b.askedNames(), b.listeners()
	b.reportProxied()
	out, keys := b.out, b.keys
	out.Misspelt, out.Meant, out.Unusable = keys.misspelt, keys.meantNames, keys.ineffective
	out.Exported, out.PassedOver = variableNames(keys.exported), variableNames(keys.passedOver)
	if out.Reason == reasonExplicit && len(out.Misspelt) == 0 {
		out.Naming = b.naming(func(changed *Container) Result { return read(changed, nil).out })
	}
	return out
}

// builder computes the Result for one container.
type builder struct {
	locator
	oneOff
	filter *constraint.Constraint
	out    Result
	labels labelTags
	checkN int  // number of checks so far
	bytes  int  // size of the definitions so far
	full   bool // bytes is above the limit
	trial  bool // the container is made up, to try suggestions out

	unproxied string // why its proxy labels may have given no name
}

// locator finds the ports of a container, and where they are reached.
type locator struct {
	opts *Options
	c    *Container
	net  *Networking
	host Host
	keys *settings

	noPorts     string               // why candidates found nothing
	usedNetwork string               // Result.Network
	ifaces      map[string]ifaceAddr // answers of Host.Interface
	onHost      *bool                // result of publishesOnHost
	boundTo     map[Socket]bool      // result of hostSockets
	meshPorts   map[Port][]Socket    // result of ingress
	mapped      *mappings            // result of mappings
	bridges     []netip.Addr         // result of Host.Bridges
	selfAddress netip.Addr           // was given as the host's, and is that of berth's container
}
