package options

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"

	"berth"
	"berth/internal/config"
	"berth/internal/host/platform"
	"berth/internal/join/jointoken"
	"berth/registrator"
	"berth/registrator/labels"
	"berth/store/gossip"
)

// Sources say where a configuration comes from. The zero value is defaults only.
type Sources struct {
	config.Sources
	Dev         bool // -dev
	Registrator bool // gliderlabs/registrator's defaults
	Host        Host // nil: this machine
	Version     string

	lenient bool // data_dir may be missing
	byInit  bool // the last of Inline stands for the file of `berth init`
}

// devLayer is what -dev changes: one server on the loopback address that keeps nothing.
const devLayer = `
bind_addr: 127.0.0.1
server: true
bootstrap: true
disable_keyring_file: true
enable_debug: true
ui_config: {enabled: true}
gossip_lan: &fast {gossip_interval: 100ms, probe_interval: 100ms, probe_timeout: 100ms, suspicion_mult: 3}
gossip_wan: *fast
`

// table lists all keys.
var table = sync.OnceValue(func() *config.Table { return config.NewTable(Config{}, aliases, ignored) })

// Load reads and checks all sources, and returns the configuration of the agent. The error is a *config.Error with all problems.
func Load(src Sources) (*Config, error) {
	if src.Host == nil {
		src.Host = machine{}
	}
	given, err := table().Read(src.Sources)
	if err != nil {
		return nil, err
	}
	given.Tolerate(tolerated...)
	var layers []string
	if src.Dev {
		layers = append(layers, devLayer)
	}
	if src.Registrator || given.Text("registrator.profile") == labels.ProfileRegistrator {
		layers = append(layers, "registrator: "+registrator.ProfileDefaults)
	}
	if given.Text("acl_datacenter") != "" { // Consul's switch before acl.enabled
		layers = append(layers, "acl: {enabled: true}")
	}
	c := &Config{Dev: src.Dev, Version: src.Version, Files: given.Files, stamps: given.Stamps, sources: src, given: given}
	l := &loader{Config: c, problems: given.Fill(c, layers...)}
	l.consulValues()
	l.node()
	l.cluster()
	c.Store.SetUpByInit = src.byInit || c.InitDir() != ""
	l.overriddenByInit()
	l.addresses()
	l.parts()
	l.dnsmasq()
	l.definitions()
	c.Warnings = slices.Concat(given.Warnings, l.warnings, given.Unused())
	l.warnings = nil
	l.validate()
	c.Warnings = append(c.Warnings, l.warnings...)
	if len(l.problems) > 0 {
		slices.Sort(l.problems)
		return nil, &config.Error{Problems: slices.Compact(l.problems)}
	}
	c.share()
	l.shareDnsmasq()
	if err := c.checkRegistrator(); err != nil {
		return nil, &config.Error{Problems: []string{err.Error()}}
	}
	return c, nil
}

// Reload reads the same files, environment and flags again.
func (c *Config) Reload() (*Config, error) {
	next, err := Load(c.sources)
	if err != nil {
		return nil, err
	}
	if err := c.checkACLReload(next); err != nil {
		return nil, err
	}
	return next, nil
}

// FilesStamp returns an opaque text for the state in which Files were read.
func (c *Config) FilesStamp() string { return strings.Join(c.stamps, "") }

// Changed lists the keys whose values differ between c and next, first those that a reload applies.
func (c *Config) Changed(next *Config) (reload, restart []string) {
	reload, restart = c.given.Changed(next.given)
	content, listeners := c.dnsmasqChanged(next)
	if content && !slices.Contains(reload, "dnsmasq_conf") {
		reload = append(reload, "dnsmasq_conf")
	}
	if listeners {
		restart = append(restart, "dnsmasq_conf")
	}
	return reload, restart
}

// loader computes values that follow from several options, and collects the problems.
type loader struct {
	*Config
	problems []string
	warnings []string

	dnsmasqAddrs []string // those of Addrs.DNS that only dnsmasq's files ask for
}

func (l *loader) fail(format string, args ...any) {
	l.problems = config.AppendProblem(l.problems, format, args...)
}

func (l *loader) warn(format string, args ...any) {
	l.warnings = config.AppendWarning(l.warnings, format, args...)
}

// check adds the problems that a part has found, one per line.
func (l *loader) check(err error) {
	if err != nil {
		l.problems = append(l.problems, strings.Split(err.Error(), "\n")...)
	}
}

func (l *loader) node() {
	n := &l.Node
	n.Name = strings.TrimSpace(n.Name)
	if n.Name == "" {
		name, err := l.sources.Host.Hostname()
		if err != nil {
			l.fail("node_name is not set and the host has no name: %v", err)
		}
		n.Name = name
	}
	if n.PrimaryDatacenter == "" {
		n.PrimaryDatacenter = n.Datacenter
	}
	if l.Dev && n.DataDir != "" {
		l.warn("data_dir is not used: -dev keeps nothing")
		n.DataDir = ""
	}
	if l.sources.lenient && n.DataDir == "" && !l.given.Has("data_dir") {
		n.DataDir = "/data"
	}
	given := n.TaggedAddresses
	n.TaggedAddresses = map[string]string{}
	for tag, text := range given {
		if a := l.expand("tagged_addresses."+tag, text); a != "" {
			n.TaggedAddresses[tag] = a
		}
	}
}

func (l *loader) cluster() {
	s, c := &l.Store, &l.Cluster
	bootstrap, expect := c.Bootstrap, s.BootstrapExpect
	if l.Dev && !l.given.Has("bootstrap") && expect > 0 {
		bootstrap = false
	}
	switch {
	case (bootstrap || expect > 0) && !s.Server:
		l.fail("bootstrap and bootstrap_expect need server: set server = true or remove them")
	case bootstrap && expect > 1:
		l.fail("bootstrap and bootstrap_expect are mutually exclusive: keep bootstrap_expect")
	case expect < 0:
		l.fail("bootstrap_expect: %d is not a number of servers", expect)
	case expect == 2:
		l.warn("bootstrap_expect = 2: if one of two servers fails, nothing can be written: use 3")
	case expect > 2 && expect%2 == 0:
		l.warn("bootstrap_expect = %d: with an even number, no more servers may fail than with one server less", expect)
	}
	if bootstrap {
		s.BootstrapExpect = 1
	}
	if s.NonVoter && !s.Server {
		l.warn("read_replica is ignored: this agent is no server")
		s.NonVoter = false
	}
	s.Join.LAN, s.Join.WAN = l.joinList("retry_join", s.Join.LAN), l.joinList("retry_join_wan", s.Join.WAN)
	s.Raft.SegmentBytes = c.SegmentSizeMB << 20
	s.Raft.HasThreshold = l.given.Has("raft_snapshot_threshold")
	s.Raft.HasInterval = l.given.Has("raft_snapshot_interval")
	s.Raft.HasTrailingLogs = l.given.Has("raft_trailing_logs") && s.Raft.TrailingLogs > 0 // a start takes 0 for the default
	if c.RaftProtocol != 3 {
		l.warn("raft_protocol = %d is ignored: 3 is the only one", c.RaftProtocol)
	}
	if c.LogStore == "boltdb" {
		l.warn("raft_logstore.backend = boltdb is ignored: the log store is the WAL")
	}
}

// cloudProvider matches an entry for Consul's cloud auto-join. Its other words may be secrets.
var cloudProvider = regexp.MustCompile(`\bprovider=\S*`)

func (l *loader) joinList(key string, texts []string) []string {
	var hosts, commands []string
	for _, text := range texts {
		switch text = strings.TrimSpace(text); {
		case text == "exec=":
			l.fail("%s: a command that prints addresses must follow exec=", key)
		case strings.HasPrefix(text, "exec="):
			commands = append(commands, text)
		case jointoken.In(text):
			l.fail("%s takes addresses, not a join token: run `berth init -join`, "+
				"or set BERTH_JOIN_TOKEN for a container", key)
		case cloudProvider.MatchString(text):
			l.fail(`%s: %s: cloud providers are not supported; use host names, or "exec=COMMAND" `+
				`with a command that prints addresses, such as "exec=discover -q addrs %[2]s ..."`,
				key, cloudProvider.FindString(text))
		default:
			hosts = append(hosts, text)
		}
	}
	return append(l.expandList(key, hosts), commands...)
}

// parts computes the options of DNS, HTTP, TLS, registrator and metrics.
func (l *loader) parts() {
	f := &l.DNS.Forward
	f.Upstreams = l.resolveRecursors(l.expandList("recursors", f.Upstreams))
	for i, d := range f.Domains {
		f.Domains[i].Servers = l.expandList("dns_config.upstreams."+d.Domain, d.Servers)
	}
	for name, t := range map[string]*TLSConfig{"tls.internal_rpc": &l.TLS.RPC, "tls.https": &l.TLS.HTTPS} {
		t.MinVersion = l.minTLS(name, t.MinVersion)
	}
	r := &l.Registrator
	r.IP = l.expand("registrator.ip", r.IP)
	if r.Engine == "off" || r.Engine == "false" {
		r.Engine, r.Enabled = "", false
	}
	if r.Enabled && len(l.problems) == 0 {
		if err := r.Complete(); err != nil {
			l.fail("registrator: %v", err)
		}
	}
	for _, p := range l.Telemetry.PrefixFilter {
		if !strings.HasPrefix(p, "+") && !strings.HasPrefix(p, "-") {
			l.warn("telemetry.prefix_filter: %q is ignored: it starts with neither + nor -", p)
		}
	}
	l.Leave.OnRestart = l.given.Has("leave_on_terminate") && l.Leave.OnTerminate
	if !l.given.Has("leave_on_terminate") {
		l.Leave.OnTerminate = !l.Store.Server
	}
	if !l.given.Has("skip_leave_on_interrupt") {
		l.Leave.SkipOnInterrupt = l.Store.Server
	}
}

// minTLS reads a TLS version in Consul's spellings, also those before 1.12. Versions before 1.2 become 1.2, which is safer.
func (l *loader) minTLS(name, v string) string {
	switch strings.ToLower(v) {
	case "", "tls12", "tls_auto", "tlsv1_2":
		return "TLSv1_2"
	case "tls13", "tlsv1_3":
		return "TLSv1_3"
	case "tls10", "tls11", "tlsv1_0", "tlsv1_1":
		l.warn("%s.tls_min_version = %s is ignored: berth supports no older version than TLSv1_2", name, v)
		return "TLSv1_2"
	}
	l.fail("%s.tls_min_version: %q: use TLSv1_2 or TLSv1_3", name, v)
	return v
}

// validate checks the agent as a whole, and calls the checks of the parts.
func (l *loader) validate() {
	l.validateNode()
	l.validatePorts()
	l.validateACL()
	l.check(errors.Join(l.DNS.Validate(), l.HTTP.Validate(), l.Registrator.Validate(), l.Notify.Validate()))
	l.check(l.Backup.Validate())
	if l.given.Chosen("backup.keep") && !l.given.Chosen("backup.keep_daily") { // that number limits all backups
		l.Backup.KeepDaily = 0
	}
	if l.Backup.Directory != "" && !l.Store.Server {
		l.warn("backup.directory has no effect on a client agent: set it on the servers")
		l.Backup.Directory = ""
	}
	if key := l.Store.EncryptKey; key != "" {
		if _, err := gossip.DecodeKey(key); err != nil {
			l.fail("encrypt: %v", err)
		}
	}
	if p := l.UI.ContentPath; !strings.HasPrefix(p, "/") || !strings.HasSuffix(p, "/") || p == "/" || strings.HasPrefix(p, "/v1/") {
		l.fail("ui_config.content_path: %q must start and end with / and not be / or below /v1/", p)
	}
	if r := l.Registrator; r.TTL > 0 && r.TTLRefresh <= 0 || r.TTL <= 0 && r.TTLRefresh > 0 || r.TTL > 0 && r.TTLRefresh >= r.TTL {
		l.fail("registrator.ttl and registrator.ttl_refresh go together, and ttl must be the longer one")
	}
	for name, t := range map[string]TLSConfig{"tls.internal_rpc": l.TLS.RPC, "tls.https": l.TLS.HTTPS} {
		if (t.CertFile == "") != (t.KeyFile == "") {
			l.fail("%s: cert_file and key_file go together", name)
		}
		if t.VerifyIncoming && t.CAFile == "" && t.CAPath == "" {
			l.fail("%s.verify_incoming needs ca_file or ca_path", name)
		}
	}
	if len(l.Addrs.HTTPS) > 0 && l.TLS.HTTPS.CertFile == "" {
		l.warn("ports.https is ignored: there is no certificate, set tls.https.cert_file and key_file")
		l.Addrs.HTTPS = nil
	}
}

var (
	datacenterPattern = regexp.MustCompile(`^[a-z0-9_-]+$`)
	dnsNamePattern    = regexp.MustCompile(`^[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*$`)
	longLabelPattern  = regexp.MustCompile(`[^.]{64}`)
	metaKeyPattern    = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
	uuidPattern       = regexp.MustCompile(`^[0-9a-f]{8}-([0-9a-f]{4}-){3}[0-9a-f]{12}$`)
)

func (l *loader) validateNode() {
	n := l.Node
	if n.DataDir == "" && !l.Dev {
		l.fail("data_dir cannot be empty: set data_dir (-data-dir %s), or use -dev to keep nothing", platform.DataDir("$HOME"))
	}
	if !platform.Linux && strings.HasPrefix(n.DataDir, "~/") { // on Linux, agents may already keep their data there
		l.fail("data_dir: %q would create a directory named ~: give the full path", n.DataDir)
	}
	for key, dc := range map[string]string{"datacenter": n.Datacenter, "primary_datacenter": n.PrimaryDatacenter} {
		if !datacenterPattern.MatchString(dc) {
			l.fail("%s: %q must be lower-case letters, digits, - and _", key, dc)
		}
	}
	if n.Name == "" {
		l.fail("node_name cannot be empty")
	} else if !dnsNamePattern.MatchString(n.Name) {
		l.warn("node_name %q will not resolve by DNS: it has characters other than letters, digits and -", n.Name)
	} else if longLabelPattern.MatchString(n.Name) {
		l.warn("node_name %q will not resolve by DNS: it is longer than 63 characters", n.Name)
	}
	if n.ID != "" && !uuidPattern.MatchString(n.ID) {
		l.fail("node_id: %q is not a UUID", n.ID)
	}
	if len(n.Meta) > 64 {
		l.fail("node_meta: %d pairs are more than 64", len(n.Meta))
	}
	for k, v := range n.Meta {
		switch {
		case !metaKeyPattern.MatchString(k) || len(k) > 128:
			l.fail("node_meta: key %q must be 1 to 128 letters, digits, - and _", k)
		case strings.HasPrefix(k, "consul-"):
			l.fail("node_meta: key %q: the prefix consul- is reserved", k)
		case len(v) > 512:
			l.fail("node_meta: the value of %q is longer than 512 bytes", k)
		}
	}
}

func (l *loader) validatePorts() {
	p := l.Ports
	ports := []struct {
		key string
		n   int
		off bool // may be off
	}{
		{"ports.dns", p.DNS, true}, {"ports.http", p.HTTP, true}, {"ports.https", p.HTTPS, true},
		{"ports.server", p.Server, false}, {"ports.serf_lan", p.SerfLAN, false}, {"ports.serf_wan", p.SerfWAN, true},
	}
	taken := map[int]string{}
	for _, x := range ports {
		switch {
		case x.n == -1 && x.off:
		case x.n == 0 && x.key == "ports.dns":
		case x.n < 1 || x.n > 65535:
			l.fail("%s: %d is not a port", x.key, x.n)
		case taken[x.n] != "" && l.sameHost(x.key, taken[x.n]):
			l.fail("%s: port %d is also that of %s", x.key, x.n, taken[x.n])
		default:
			taken[x.n] = x.key
		}
	}
}

// sameHost tells whether two listeners with the same port also share an address. Ports for clients and for the cluster may be on
// different addresses.
func (l *loader) sameHost(x, y string) bool {
	client := func(key string) bool { return key == "ports.dns" || key == "ports.http" || key == "ports.https" }
	if client(x) && client(y) {
		addrs := map[string][]string{
			"ports.dns": l.Addrs.DNS, "ports.http": l.Addrs.HTTP, "ports.https": l.Addrs.HTTPS,
		}
		return overlap(addrs[x], addrs[y]) || overlap(addrs[y], addrs[x])
	}
	return client(x) == client(y) || l.Addrs.Bind.IsUnspecified() || slices.Contains(l.Addrs.Client, l.Addrs.Bind)
}

// overlap reports whether one of the addresses a, all with the port of b, covers one of b.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(addr string) bool {
		return slices.Contains(b, addr) ||
			strings.HasPrefix(addr, "0.0.0.0:") || strings.HasPrefix(addr, "[::]:")
	})
}

// Validate checks files and folders as an agent does. data_dir and the address to advertise may be missing, because users often set
// them by flags.
func Validate(paths []string) (*Config, error) {
	return Sources{Sources: config.Sources{Files: paths}}.Validate()
}

// Validate is the function of that name for any sources.
func (s Sources) Validate() (*Config, error) {
	s.Host, s.lenient = anywhere{machine{}}, true
	return Load(s)
}

// LoadRegistrator returns the options of a registrator that registers at another agent. That needs neither a data directory nor
// ports, and the other agent may be unable to run commands in this host's containers.
func LoadRegistrator(src Sources) (*Config, error) {
	src.Host, src.lenient = anywhere{}, true
	c, err := Load(src)
	if err != nil {
		return nil, err
	}
	r := &c.Registrator.Config
	r.DataDir, r.Own, r.NodeAddress6, r.AllowExecChecks = "", nil, nil, new(bool)
	return c, nil
}

// ReadServices reads the services of configuration files, for `berth services register`.
func ReadServices(files []string) ([]berth.ServiceDefinition, error) {
	given, err := table().Read(config.Sources{Files: files})
	if err != nil {
		return nil, err
	}
	all := new(Config)
	given.Fill(all) // other keys may be wrong
	l := &loader{Config: &Config{Definitions: Definitions{Services: all.Definitions.Services}}}
	l.definitions()
	if len(l.problems) == 0 && len(l.Definitions.Services) == 0 {
		l.fail("%s: no service is defined there", strings.Join(files, ", "))
	}
	if len(l.problems) > 0 {
		return nil, &config.Error{Problems: l.problems}
	}
	return l.Definitions.Services, nil
}
