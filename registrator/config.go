package registrator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"berth"
	"berth/internal/config"
	"berth/internal/domains"
	"berth/internal/lookups"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// Sink takes the complete set of instances that a source wants on this host.
type Sink interface {
	// Replace replaces all instances of source on this host by desired. It never waits for the network. Neither side changes
	// the definitions afterwards.
	Replace(source string, desired []berth.ServiceDefinition) error
}

// Checker runs the checks of labels, whose results decide between containers that claim one service ID. No method waits
// for the network.
type Checker interface {
	// ReplaceWaiting replaces the set of instances that are checked although the Sink does not have them.
	ReplaceWaiting(defs []berth.ServiceDefinition)
	// CheckResults returns the ID, type, status and output of an instance's checks, except passive ones. The instance
	// may be the Sink's or waiting. A check without a result is critical.
	CheckResults(def *berth.ServiceDefinition) []berth.Check
	// WatchEntries returns a channel that is closed when a status may have changed.
	WatchEntries() <-chan struct{}
}

// Config of a Registrator. Logger, Sink, Node and NodeAddress are required; every other zero
// value means the default of the profile; a nil pointer is not the same as false.
type Config struct {
	Logger *slog.Logger
	Sink   Sink
	Node   string // node name, first part of service IDs

	// NodeAddress is this host's routable address now, NodeAddress6 its IPv6 one (may be nil).
	NodeAddress  func() netip.Addr
	NodeAddress6 func() netip.Addr
	DataDir      string // keeps docker.json; "": nothing is remembered over a restart
	Container    string // ID of the container whose network this process is in; "": none

	// TraefikDefines is that of labels.Host, with known false while there is no catalog. It must not block,
	// and may be nil. Call Refresh when a result changes.
	TraefikDefines func(name string) (defined, known bool)
	// Domains returns those of `berth domain`, with known false while there is no catalog. It must not block, and may
	// be nil. Call Refresh when they change.
	Domains func() (list []domains.Domain, known bool)
	// ServedElsewhere reports whether an upstream or another service has an address for a name in proxy labels. It may
	// block, and may be nil.
	ServedElsewhere func(ctx context.Context, name string) (bool, error)
	// AddressChanged is told which container has an address now, if any. It must not block, and may be nil.
	AddressChanged func(netip.Addr, lookups.Container)
	// Checker may be nil. Then only the health that Docker reports decides who has a service ID.
	Checker Checker

	Engine    string `key:"docker" rflag:"docker" initial:"auto" same:"auto=" doc:"engine endpoint, off, or auto: DOCKER_HOST, the context, the usual sockets"`
	EngineTLS EngineTLS
	Getenv    func(string) string // nil: os.Getenv
	// Dial connects to the engine, Probe to the host's proxy, and to an instance's port while the engine is away;
	// nil: as usual.
	Dial, Probe func(ctx context.Context, network, addr string) (net.Conn, error)

	labels.Options

	HealthStarting string `key:"health_starting" rflag:"health-starting" default:"critical" valid:"critical warning passing" doc:"status while Docker says starting: critical, warning or passing"`

	Resync           time.Duration `key:"resync" rflag:"resync" unit:"s" default:"30s" doc:"how often all containers are listed; a number is seconds"`
	FullInspect      time.Duration `key:"full_inspect" rflag:"full-inspect" unit:"s" default:"5m" doc:"how often every running container is inspected"`
	Deregister       string        `key:"deregister" rflag:"deregister" default:"always" valid:"always on-success never" doc:"when a container exits: always, on-success or never"`
	DeregisterOnStop *bool         `key:"deregister_on_stop" rflag:"deregister-on-stop" default:"true" doc:"mark the instance critical at the stop signal, before exit"`
	Drain            time.Duration `key:"drain" rflag:"drain" unit:"s" initial:"0s" doc:"minimum time a stopping instance stays registered as critical"`
	DeadTTL          time.Duration `key:"dead_ttl" rflag:"dead-ttl" unit:"s" default:"1h" valid:">0" doc:"with on-success: how long a failed container stays critical"`
	RestartGrace     time.Duration `key:"restart_grace" rflag:"restart-grace" unit:"s" default:"1m" valid:">0" doc:"how long a restarting container stays registered"`
	FlapDamping      *bool         `key:"flap_damping" rflag:"flap-damping" default:"true" doc:"delay registration of crash-looping containers"`
	LeaveOnExit      bool          `key:"leave_on_exit" rflag:"leave-on-exit" doc:"deregister all containers when the agent exits"`
}

// EngineTLS are files for a TLS endpoint; empty ones follow DOCKER_CERT_PATH.
type EngineTLS struct {
	CA         string `key:"docker_tls_ca" rflag:"docker-tls-ca" doc:"the engine's PEM CA certificate"`
	Cert       string `key:"docker_tls_cert" rflag:"docker-tls-cert" doc:"PEM client certificate"`
	Key        string `key:"docker_tls_key" rflag:"docker-tls-key" doc:"PEM client key"`
	SkipVerify bool   `key:"!docker_tls_verify" rflag:"docker-tls-verify" doc:"verify the engine's certificate"`
}

// ProfileDefaults are gliderlabs/registrator's defaults where they differ from those in the tags.
const ProfileDefaults = "{" + labels.ProfileDefaults + ", deregister_on_stop: false}"

// Complete fills in defaults and says what is wrong with the options.
func (c *Config) Complete() error {
	c.Resync, c.FullInspect = max(c.Resync, 0), max(c.FullInspect, 0)
	var profile []string
	if c.Profile == labels.ProfileRegistrator {
		profile = append(profile, ProfileDefaults)
	}
	errs := []error{config.Complete(c, profile...), c.Options.Complete()}
	if c.Drain < 0 {
		errs = append(errs, fmt.Errorf("drain: %v is negative", c.Drain))
	}
	return errors.Join(errs...)
}

// Validate refuses an endpoint that can never be reached. What the environment or docker's own
// configuration say is not looked at: it may not be meant for berth.
func (c *Config) Validate() error {
	if c.Engine == "" || strings.HasPrefix(c.Engine, "/") {
		return nil
	}
	u, err := url.Parse(c.Engine)
	switch {
	case err == nil && (u.Scheme == "unix" || u.Scheme == "npipe") && u.Host+u.Path != "":
	case err == nil && (u.Scheme == "tcp" || u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "":
	case err == nil && u.Scheme == "ssh":
		return fmt.Errorf("registrator.docker: %q: ssh is not supported, forward the socket (ssh -L) and name that", c.Engine)
	default:
		return fmt.Errorf("registrator.docker: %q is not an endpoint: use unix:///path, tcp://host:port, auto, or off for no Docker", c.Engine)
	}
	return nil
}

// missing names the fields that have no default.
func (c *Config) missing() error {
	if c.Logger == nil || c.Sink == nil || c.NodeAddress == nil || c.Node == "" {
		return errors.New("logger, sink, node and node address are required")
	}
	return nil
}

// connect sets the engine that a Registrator uses by default.
func (c *Config) connect() {
	if c.Getenv == nil {
		c.Getenv = os.Getenv
	}
	if c.Probe == nil {
		c.Probe = (&net.Dialer{}).DialContext
	}
}

// nodeAddresses returns the addresses of this host now; invalid: none.
func (c *Config) nodeAddresses() (v4, v6 netip.Addr) {
	v4 = c.NodeAddress()
	if c.NodeAddress6 != nil {
		v6 = c.NodeAddress6()
	}
	if v4.Is6() && !v4.Is4In6() {
		v4, v6 = netip.Addr{}, cmp.Or(v6, v4)
	}
	return v4.Unmap(), v6
}

// Clients returns a function that makes clients for the engine of cfg, for other parts of the agent. Each is a *client.Client
// of Docker's library, and connects when it is used.
func Clients(cfg Config) func() (*engine.RawClient, error) {
	cfg.connect()
	cfg.Dial = nil // it is for the Registrator's own connections
	return func() (*engine.RawClient, error) { return engine.NewRawClient(cfg.engineOptions()) }
}

func (c *Config) engineOptions() engine.Options {
	return engine.Options{Host: c.Engine, TLS: engine.TLS(c.EngineTLS), Getenv: c.Getenv, Dial: c.Dial}
}
