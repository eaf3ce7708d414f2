package httpapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"berth"
	"berth/httpapi/internal/connlimit"
	"berth/httpapi/internal/diagapi"
	"berth/httpapi/internal/exposure"
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
	"berth/internal/choice"
	"berth/internal/config"
	"berth/internal/host/sockets"
	"berth/internal/lookups"
	"berth/internal/problems"
	"berth/internal/readindex"
)

// Config is all that a Server needs. Addrs, Self, Store, Agent and Logger are required; the zero
// value of everything else works.
type Config struct {
	Logger *slog.Logger

	Addrs      []string // host:port, or unix:///path
	TLSAddrs   []string // the same, served with TLS
	TLS        *tls.Config
	UnixSocket UnixSocket `key:"unix_sockets"`
	Open       Open       `key:"http_config"`

	Self      Self
	Store     Store
	Agent     Agent
	Explainer Explainer                                                                    // nil: no Docker on this agent
	Bridges   func() *berth.Bridges                                                        // of this host; nil: no Docker on this agent
	Resolve   func(ctx context.Context, name, recordType string) (berth.Resolution, error) // what this agent's DNS answers; nil: no DNS
	// ExplainName is Resolve with a berth.Decision; nil: DNS does not say why.
	ExplainName func(ctx context.Context, name, recordType string) (berth.Resolution, error)
	Problems    func() []string         // for /v1/status/health, beside those of Store; may be nil
	Monitor     problemMonitor          // for /v1/health/problems; may be nil
	Tokens      Tokens                  // nil: this agent has none of its own
	Networks    func(netip.Addr) string // Docker networks of the container with an address; nil: no Docker on this agent
	// AwaitContainer, if set, blocks for a limited time, until Networks knows a container that has just started.
	AwaitContainer func(netip.Addr)

	// If one of these is nil, New looks for the methods in Store or Agent, and otherwise does without.
	Findings   func() []problems.Finding // what is wrong with this agent, for /v1/status/health
	AgentIndex agentLookup
	NodeParts  nodePartReader
	Instances  instanceReader
	Verifier   stateVerifier

	// Lookups returns who has asked this agent's DNS for a service, or with "" for any; nil: nothing is recorded.
	Lookups func(service string) lookups.Host
	// Projects returns this host's Compose projects that have a name of their own; nil: no Docker on this agent.
	Projects func(name string) []string
	// ReadIndex lets a client agent serve catalog reads in the leader's place; nil: they are forwarded.
	ReadIndex func(settings string) *readindex.Client
	// Backup describes this server's scheduled backups; nil: there are none.
	Backup func() apitypes.Backup
	// SendTest sends a test notification, and returns the receiver's response; nil: this agent sends none.
	SendTest func(ctx context.Context, datacenter string) (string, error)
	// Failovers serves /v1/failover; nil: there are none.
	Failovers failoverStore
	// Domains serves /v1/domain; nil: there are none.
	Domains domainStore
	// Dismissals serves /v1/health/dismissed; nil: there are none.
	Dismissals dismissalStore
	// DNSDomain is the catalog's domain in DNS; "": consul.
	DNSDomain string
	// DNSListeners returns the addresses of the agent's DNS, and whether the host's resolver uses it; nil: no DNS.
	DNSListeners func() (addrs []string, hostResolver bool)
	// Situation returns what DNS chooses a service's instances from; nil: the catalog alone.
	Situation func(ctx context.Context, service string) choice.Situation
	// HiddenMachine names the machine that a service's short name hides, or returns ""; nil: none.
	HiddenMachine func(ctx context.Context, service string) string
	// Live serves the parameter live; nil: it has no effect.
	Live diagapi.Live

	Dev               bool              // indent all JSON
	BlockEndpoints    []string          `key:"http_config.block_endpoints" doc:"path prefixes that return 403, as do endpoints with the same data (docs/reference/http-api.md)"`
	AllowWriteFrom    []netip.Prefix    `key:"http_config.allow_write_http_from" doc:"networks that may write; empty is all"`
	AllowedHosts      []string          `key:"http_config.allowed_hosts" doc:"Host headers, such as *.example, to accept besides addresses, single labels, this host's names and berth's zones; checked for browsers, and on loopback for all clients"`
	AllowedOrigins    []string          `key:"http_config.allowed_origins" doc:"browser origins that may use the API: scheme://host[:port], without a default port"`
	ResponseHeaders   map[string]string `key:"http_config.response_headers" doc:"headers added to every response"`
	NoCache           bool              `key:"!http_config.use_cache" doc:"serve ?cached from the catalog replica"`
	TranslateWANAddrs bool              `key:"translate_wan_addrs" doc:"return other datacenters' WAN addresses in DNS and the API (docs/reference/datacenters.md#sites-behind-nat)"`
	KeyListPolicy     bool              `key:"acl.enable_key_list_policy" doc:"listing keys needs the list permission"`
	AllowUnprintable  bool              `key:"disable_http_unprintable_char_filter" doc:"accept unprintable characters in URL paths"`

	UI                 http.Handler // nil: off
	UIForAll           bool         // false: only clients on this host get it
	DisableCoordinates bool

	Remover hostRemover // nil: hosts cannot be removed

	// AcceptDatacenter pins the cluster that runs under a name, and returns its ID; nil: there is no federation.
	AcceptDatacenter func(ctx context.Context, name string) (string, error)
	Certificates     Certificates // nil: the store has none
	// LostByAccepting lists the ACL objects that AcceptDatacenter would have deleted; nil: an accept needs no ?force.
	LostByAccepting func(ctx context.Context, name string) ([]string, error)

	Leave    func(context.Context) error                   // leaves the cluster and ends the process; nil: only leaves
	Warnings func() []string                               // shown by `berth health`, though the agent is healthy; may be nil
	Reload   func(context.Context) (report any, err error) // reads the configuration again; nil: cannot
	Metrics  Metrics                                       // nil: none kept in memory
	Measure  func(ms float32, labels []metrics.Label)      // takes the time of each request; nil: not measured
	Gatherer prometheus.Gatherer                           // nil: no Prometheus text
	Logs     Logs                                          // nil: /v1/agent/monitor is off
	Debug    bool                                          `key:"enable_debug" doc:"serve /debug/pprof"`

	DefaultQueryTime  time.Duration `key:"default_query_time" flag:"default-query-time" default:"5m" valid:">0" doc:"default wait of blocking queries"`
	MaxQueryTime      time.Duration `key:"max_query_time" flag:"max-query-time" default:"10m" valid:">0" doc:"maximum wait of blocking queries"`
	DiscoveryMaxStale time.Duration `key:"discovery_max_stale" initial:"0s" doc:"if positive, catalog replicas this stale may serve default reads"`
	SessionTTLMin     time.Duration `default:"10s"`

	Limits Limits `key:"limits"`

	// Authorizer is asked about every request, in addition to ACLs; nil allows all.
	//
	// Deprecated: use ACLs.
	Authorizer Authorizer
	// DefaultPolicy is what clients are told of Authorizer: "allow" (the default) or "deny".
	//
	// Deprecated: use ACLs.
	DefaultPolicy string

	// DockerConnected reports whether the engine of Explainer responds; nil: that is not known.
	DockerConnected func() bool

	ClientRemover clientRemover // nil: hosts can be removed only one at a time
}

// networksOf is Networks, also for a container that has just started.
func (c *Config) networksOf(client netip.Addr) string {
	if c.Networks == nil {
		return ""
	}
	if c.AwaitContainer != nil {
		c.AwaitContainer(client)
	}
	return c.Networks(client)
}

// UnixSocket says who owns a unix socket and who may use it. Empty members leave what the
// process has.
type UnixSocket struct {
	User  string `key:"user" doc:"socket ownership, by name or number"`
	Group string `key:"group" doc:"socket ownership, by name or number"`
	Mode  string `key:"mode" doc:"socket permissions, octal"`
}

// Limits bound what clients can make the server hold.
type Limits struct {
	MaxConnsPerClient int   `key:"http_max_conns_per_client" initial:"200" valid:"0.." doc:"connections per address; 0 is unlimited"`
	MaxConns          int   `key:"http_max_conns" initial:"0" valid:"0.." doc:"connections per listener; even with 0, at most half the open file limit"`
	KVMaxValueSize    int64 `key:"kv_max_value_size" default:"524288" valid:"1.." doc:"maximum value size"`
	TxnMaxRequestLen  int64 `key:"txn_max_req_len" default:"524288" valid:"1.." doc:"maximum transaction size"`
	MaxBodyBytes      int64 `default:"1048576"` // of any other JSON body
	MaxHeaderBytes    int   `key:"/http_config.max_header_bytes" initial:"0" valid:"0.." doc:"maximum header size; 0 is 1 MiB"`

	HandshakeTimeout time.Duration `key:"https_handshake_timeout" default:"5s" valid:">0" doc:"timeout for the TLS handshake, then for request headers"`
}

const (
	idleTimeout     = 3 * time.Minute
	shutdownTimeout = 5 * time.Second
)

// Validate says what is wrong with options that the tags cannot judge.
func (c *Config) Validate() error {
	errs := []error{CheckBlocked(c.BlockEndpoints), c.Open.validate()}
	for _, host := range c.AllowedHosts {
		if err := config.CheckName(host); err != nil {
			errs = append(errs, fmt.Errorf("http_config.allowed_hosts: %w", err))
		}
		if strings.ContainsAny(strings.TrimPrefix(host, "*."), "*/") {
			errs = append(errs, fmt.Errorf("http_config.allowed_hosts: %q: write a host name, or *.example for all below example", host))
		}
	}
	for _, o := range c.AllowedOrigins {
		usualPort := strings.HasPrefix(o, "http:") && strings.HasSuffix(o, ":80") || strings.HasPrefix(o, "https:") && strings.HasSuffix(o, ":443")
		if err := new(http.CrossOriginProtection).AddTrustedOrigin(o); err != nil {
			errs = append(errs, fmt.Errorf("http_config.allowed_origins: %w: write scheme://host, with :port if need be", err))
		} else if usualPort || strings.Contains(o, "*") || o != strings.ToLower(o) {
			errs = append(errs, fmt.Errorf("http_config.allowed_origins: %q: browsers send origins in lower case, without the usual port, and none has a *", o))
		}
	}
	if m := c.UnixSocket.Mode; m != "" {
		if _, err := strconv.ParseUint(m, 8, 12); err != nil {
			errs = append(errs, fmt.Errorf("unix_sockets.mode: %q is not an octal mode such as 0660", m))
		}
	}
	return errors.Join(errs...)
}

// Server serves the API on its listeners.
type Server struct {
	cfg         Config
	log         *slog.Logger
	table       *table
	handlers    *handlers
	nameLookups map[string]func(*web.Call) (bool, error) // by the path of an endpoint
	headers     http.Header                              // for every answer
	vary        []string                                 // for the answers of endpoints
	hosts       hostNames
	pages       http.CrossOriginProtection
	origins     map[string]bool // of Config.AllowedOrigins
	listeners   []net.Listener
	base        context.Context // parent of all requests; ends when the server stops
	stop        context.CancelFunc
	created     time.Time

	shared   *web.Shared
	limiter  *connlimit.Limiter
	exposure exposure.Detector

	readIndex *readindex.Client // nil: this agent never stands in for the leader
}

// New checks the configuration and binds all listeners. When an address is in use, the error names the
// process that has it.
func New(cfg Config) (*Server, error) {
	switch {
	case cfg.Logger == nil:
		return nil, errors.New("http: Config.Logger is missing")
	case cfg.Store == nil || cfg.Agent == nil:
		return nil, errors.New("http: Config.Store or Config.Agent is missing")
	case (len(cfg.TLSAddrs) > 0 || cfg.Open.TLSPort > 0) && cfg.TLS == nil:
		return nil, fmt.Errorf("http: cannot serve HTTPS on %v without a certificate: set tls.https.cert_file and key_file", cfg.TLSAddrs)
	}
	if err := config.Complete(&cfg); err != nil {
		return nil, fmt.Errorf("http: %w", err)
	}
	cfg.inferDependencies()
	if cfg.TLS != nil && len(cfg.TLS.NextProtos) == 0 {
		cfg.TLS = cfg.TLS.Clone()
		cfg.TLS.NextProtos = []string{"h2", "http/1.1"}
	}
	s := &Server{cfg: cfg, log: cfg.Logger, headers: make(http.Header), vary: varyHeader(&cfg), hosts: newHostNames(cfg.AllowedHosts)}
	s.created, s.handlers = time.Now(), s.newHandlers()
	s.table, s.nameLookups = newTable(s.handlers.endpoints()), s.handlers.nameLookups()
	s.shared, s.limiter = s.newShared(), s.newLimiter(sockets.OpenFileLimit())
	s.readIndex = newReadIndex(&cfg)
	for k, v := range cfg.ResponseHeaders {
		s.headers.Set(k, v)
	}
	if err := errors.Join(s.trustOrigins(cfg.AllowedOrigins), s.table.block(cfg.BlockEndpoints)); err != nil {
		return nil, err
	}
	s.base, s.stop = context.WithCancel(context.Background())
	if err := s.listenAll(); err != nil {
		return nil, err
	}
	return s, nil
}

// Addrs returns the addresses of all listeners, those without TLS first.
func (s *Server) Addrs() []net.Addr {
	out := make([]net.Addr, len(s.listeners))
	for i, l := range s.listeners {
		out[i] = l.Addr()
	}
	return out
}

// Handler answers requests of clients.
func (s *Server) Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, true) })
}

// Overload says why clients were refused at a limit of connections in the last minute, or is nil.
func (s *Server) Overload() error { return s.limiter.Overload() }

// Findings implements problems.Source.
func (s *Server) Findings() []problems.Finding {
	open := s.exposure.AnonymousWrites(s.served())
	return append(problems.KindOverload.If(s.Overload()), problems.KindOpenAPI.If(open)...)
}

// served describes the listeners and their protection.
func (s *Server) served() exposure.API {
	api := exposure.API{TLS: s.cfg.TLS, AllowWriteFrom: s.cfg.AllowWriteFrom, Store: s.cfg.Store}
	if s.cfg.Tokens != nil {
		api.DefaultToken = s.cfg.Tokens.UserToken()
	}
	for i, addr := range s.Addrs() {
		if tcp, ok := addr.(*net.TCPAddr); ok {
			api.Listeners = append(api.Listeners, exposure.Listener{Addr: tcp.AddrPort(), Secure: i >= len(s.cfg.Addrs)})
		}
	}
	if o := s.cfg.Open; o.ToLAN() {
		api.Listeners = append(api.Listeners,
			exposure.Listener{Addr: netip.AddrPortFrom(o.LANAddr, uint16(o.Port))},
			exposure.Listener{Addr: netip.AddrPortFrom(o.LANAddr, uint16(o.TLSPort)), Secure: true})
	}
	return api
}

// stopping tells whether Run has begun to shut down.
func (s *Server) stopping() bool { return s.base.Err() != nil }

// Run serves until ctx ends or a listener fails. Then it answers waiting reads with the present result,
// gives running requests a few seconds, and closes all connections.
func (s *Server) Run(ctx context.Context) error {
	defer s.stop()
	server := s.newServer()
	g, gctx := errgroup.WithContext(ctx)
	for _, l := range s.listeners {
		g.Go(func() error {
			s.log.Info("serving http", "addr", l.Addr().String())
			if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				return fmt.Errorf("http: serve on %s: %w", l.Addr(), err)
			}
			return nil
		})
	}
	if len(s.cfg.Open.To) > 0 {
		g.Go(func() error {
			s.followOpen(gctx, server.Serve)
			return nil
		})
	}
	g.Go(func() error {
		<-gctx.Done()
		s.stop()
		deadline, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		if err := server.Shutdown(deadline); err != nil {
			s.log.Warn("requests cut off at shutdown", "err", err)
			_ = server.Close()
		}
		return nil
	})
	return g.Wait()
}

func (s *Server) newServer() *http.Server {
	return &http.Server{
		Handler:             s.limiter.GuardSpare(s.Handler(), s.updatesTTL),
		ReadHeaderTimeout:   s.cfg.Limits.HandshakeTimeout, // bounds the TLS handshake, too
		IdleTimeout:         idleTimeout,
		MaxHeaderBytes:      s.cfg.Limits.MaxHeaderBytes,
		MaxHeaderValueCount: math.MaxInt, // their size is the only limit
		ErrorLog:            slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
		BaseContext:         s.listenerContext,
		ConnContext:         connlimit.ConnContext,
		ConnState:           connlimit.ConnState,
	}
}

// Close releases the listeners of a server whose Run was never called.
func (s *Server) Close() error {
	s.stop()
	var errs []error
	for _, l := range s.listeners {
		errs = append(errs, l.Close())
	}
	return errors.Join(errs...)
}

// Self describes this agent.
type Self struct {
	NodeName          string
	NodeID            string
	Datacenter        string
	PrimaryDatacenter string
	Server            bool
	Version           string // "1.21.4"
	Revision          string
	BuildDate         string // RFC 3339
	NodeMeta          map[string]string
	DebugConfig       any // the running configuration without secrets
}
