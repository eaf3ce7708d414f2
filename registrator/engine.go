package registrator

//lint:file-ignore SA1019 engines and Podman of before API 1.22 still say it the old way

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/client"

	agentclient "berth/internal/client"
	"berth/internal/dockerapi"
	"berth/internal/host/platform"
	"berth/internal/text/textfile"
	"berth/registrator/internal/proxylabels"
	"berth/registrator/labels"
)

// errGone means that the container does not exist any more.
var errGone = errors.New("no such container")

// dialFunc opens a connection to the engine.
type dialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// engine is the client of one connection. Each connection has a new one, since the engine may have been replaced by
// another version.
type engine struct {
	cli    *client.Client
	date   atomic.Int64 // Date header of the last answer, unix seconds
	clock  *engineClock
	detail bool // keep the inspect object for templates
	podman atomic.Bool

	routings  cache[labels.Routing]
	images    cache[*imageSettings]
	failing   *cache[time.Time] // when an object's server errors began; zero: it has none
	libpodURL string
}

type dateReader struct {
	next http.RoundTripper
	e    *engine
}

func (d dateReader) RoundTrip(req *http.Request) (*http.Response, error) {
	sent := time.Now()
	resp, err := d.next.RoundTrip(req)
	if err == nil {
		if t, perr := http.ParseTime(resp.Header.Get("Date")); perr == nil {
			d.e.date.Store(t.Unix())
			d.e.clock.observe(t, sent)
		}
	}
	return resp, err
}

// newEngine prepares a client; nothing is sent yet.
func newEngine(ep engineEndpoint, dial dialFunc, detail bool) (*engine, error) {
	tr := &http.Transport{MaxIdleConns: 16, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute}
	if ep.tls != nil {
		conf, err := ep.tls.load()
		if err != nil {
			return nil, err
		}
		tr.TLSClientConfig = conf
	}
	hc := &http.Client{Transport: tr, CheckRedirect: client.CheckRedirect}
	opts := []client.Opt{client.WithHTTPClient(hc), client.WithHost(ep.host)}
	if ep.apiVersion != "" {
		opts = append(opts, client.WithVersion(ep.apiVersion))
	}
	cli, err := client.NewClientWithOpts(opts...)
	if err != nil {
		return nil, fmt.Errorf("docker endpoint %q (from %s): %w", ep.host, ep.from, err)
	}
	switch {
	case dial != nil:
		tr.DialContext = dial
	case strings.HasPrefix(ep.host, "tcp:"):
		tr.DialContext = (&net.Dialer{Timeout: 5 * time.Second, KeepAlive: 15 * time.Second}).DialContext
	}
	e := &engine{cli: cli, clock: new(engineClock), detail: detail, failing: new(cache[time.Time]), libpodURL: libpodURL(ep)}
	hc.Transport = dateReader{tr, e} // replaces the tracing of Docker's library
	return e, nil
}

// Clients returns a function that makes clients for the engine of cfg, for other parts of the agent. A client connects
// when it is used.
func Clients(cfg Config) func() (*client.Client, error) {
	cfg.connect()
	return func() (*client.Client, error) {
		ep, err := findEngine(&cfg)
		if err != nil {
			return nil, err
		}
		e, err := newEngine(ep, nil, false)
		if err != nil {
			return nil, err
		}
		return e.cli, client.WithAPIVersionNegotiation()(e.cli)
	}
}

func (e *engine) close() { _ = e.cli.Close() }

// negotiate chooses the API version for this client.
func (e *engine) negotiate(ctx context.Context) error {
	p, err := e.cli.Ping(ctx)
	if err != nil {
		return err
	}
	e.cli.NegotiateAPIVersionPing(p)
	return nil
}

func (e *engine) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	_, err := e.cli.Ping(ctx)
	return err
}

// info asks for the ID, version and clock of the engine. Some proxies deny that: then they stay empty.
func (e *engine) info(ctx context.Context) (engineInfo, error) {
	out := engineInfo{api: e.cli.ClientVersion()}
	if d := e.date.Load(); d > 0 {
		out.clock = time.Unix(d, 0)
	}
	inf, err := e.fullInfo(ctx)
	switch {
	case errors.As(err, new(*url.Error)) || e.transient(ctx, "/info", err):
		return out, err
	case err == nil:
		out.id, out.version, out.rootless = inf.ID, inf.ServerVersion, inf.Rootless
		if !platform.Linux && inf.OSType == "linux" {
			out.rootless = true // a virtual machine hides its networks from the host just as a rootless engine does
		}
		if t, perr := time.Parse(time.RFC3339Nano, inf.SystemTime); perr == nil {
			out.clock = t
		}
		for _, o := range inf.SecurityOptions {
			out.rootless = out.rootless || strings.Contains(o, "name=rootless")
		}
	}
	ver, err := e.cli.ServerVersion(ctx)
	if e.transient(ctx, "/version", err) {
		return out, err
	}
	if err != nil {
		return out, nil
	}
	out.version = ver.Version
	for _, c := range ver.Components {
		out.podman = out.podman || strings.Contains(strings.ToLower(c.Name), "podman")
	}
	e.podman.Store(out.podman)
	return out, nil
}

// list returns the running containers, with those that are paused or restarting.
func (e *engine) list(ctx context.Context) ([]listed, error) {
	sums, err := e.cli.ContainerList(ctx, container.ListOptions{})
	if err != nil {
		return nil, err
	}
	now := time.Unix(e.date.Load(), 0)
	out := make([]listed, 0, len(sums))
	for i := range sums {
		l := toListed(&sums[i])
		if up, ok := maxUptime(sums[i].Status); ok && e.date.Load() > 0 {
			l.startedAfter = now.Add(-up)
		}
		out = append(out, l)
	}
	return out, nil
}

func (e *engine) listAll(ctx context.Context) ([]container.Summary, error) {
	return e.cli.ContainerList(ctx, container.ListOptions{All: true})
}

// listExited returns the IDs of the containers that have run and do not any more.
func (e *engine) listExited(ctx context.Context) (ids []string, err error) {
	exited := filters.NewArgs(filters.Arg("status", "exited"))
	sums, err := e.cli.ContainerList(ctx, container.ListOptions{All: true, Filters: exited})
	for i := range sums {
		ids = append(ids, sums[i].ID)
	}
	return ids, err
}

// maxUptime is the longest time that a status such as "Up 3 minutes" can mean.
func maxUptime(status string) (time.Duration, bool) {
	text, ok := strings.CutPrefix(status, "Up ")
	f := strings.Fields(text)
	if !ok || len(f) < 2 {
		return 0, false
	}
	n, err := strconv.Atoi(f[0])
	unit := f[1]
	if err != nil { // Less than a second, About a minute, About an hour
		if len(f) < 3 {
			return 0, false
		}
		n, unit = 1, f[2]
	}
	for _, u := range []struct {
		name string
		d    time.Duration
	}{{"second", time.Second}, {"minute", time.Minute}, {"hour", time.Hour}, {"day", 24 * time.Hour}, {"week", 168 * time.Hour}} {
		if strings.HasPrefix(unit, u.name) {
			return time.Duration(n+1) * u.d, true
		}
	}
	return 0, false
}

func toListed(s *container.Summary) listed {
	l := listed{id: s.ID, state: s.State}
	if len(s.Names) > 0 {
		l.name = strings.TrimPrefix(s.Names[0], "/")
	}
	var parts []string
	for _, p := range s.Ports {
		parts = append(parts, fmt.Sprintf("%s:%d>%d/%s", p.IP, p.PublicPort, p.PrivatePort, p.Type))
	}
	if s.NetworkSettings != nil {
		for n, ep := range s.NetworkSettings.Networks {
			if ep != nil {
				parts = append(parts, n+"="+ep.IPAddress+","+ep.GlobalIPv6Address)
			}
		}
	}
	for k, v := range s.Labels {
		parts = append(parts, k+"="+v)
	}
	sort.Strings(parts)
	health := ""
	if _, after, ok := strings.Cut(s.Status, "("); ok && s.State == "running" {
		health = after
	}
	l.key = strings.Join(append([]string{s.State, l.name, health}, parts...), "\x00")
	return l
}

// isGone reports whether err means that the container does not exist. Other errors 404 come from proxies. Podman answers
// 500 while it removes a container.
func isGone(err error) bool {
	text := strings.ToLower(err.Error())
	return client.IsErrNotFound(err) && strings.Contains(text, "no such container") || strings.HasSuffix(text, "no such container")
}

// unanswered reports whether a request got no response.
func unanswered(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || client.IsErrConnectionFailed(err))
}

// transient reports whether a request for optional details is worth repeating, with the whole inspect or handshake.
// Other errors leave the details out: socket proxies deny them, and a corrupt image fails for good.
func (e *engine) transient(ctx context.Context, id string, err error) bool {
	if unanswered(ctx, err) {
		return true
	}
	if dockerapi.Final(err) {
		e.failing.put(id, time.Time{})
		return false
	}
	since, _ := e.failing.get(id)
	if since.IsZero() {
		since = time.Now()
		e.failing.put(id, since)
	}
	return time.Since(since) < dockerapi.ServerErrorWait
}

// inspect returns the container, or errGone. ref is an ID or a name.
func (e *engine) inspect(ctx context.Context, ref string) (*inspected, error) {
	in, err := e.cli.ContainerInspect(ctx, ref)
	if err != nil {
		if isGone(err) {
			return nil, errGone
		}
		return nil, err
	}
	c, err := toContainer(&in)
	if err != nil {
		return nil, err
	}
	c.readHealthcheck(&in)
	c.stamps.created, _ = time.Parse(time.RFC3339Nano, in.Created)
	c.stamps.started, _ = time.Parse(time.RFC3339Nano, in.State.StartedAt)
	c.stamps.finished, _ = time.Parse(time.RFC3339Nano, in.State.FinishedAt)
	c.restarts, c.autoRemove = in.RestartCount, in.HostConfig != nil && in.HostConfig.AutoRemove
	c.hasRestartPolicy = in.HostConfig != nil && !in.HostConfig.RestartPolicy.IsNone()
	if labels.IsImageID(c.Image) && in.Image != "" {
		img, err := e.cli.ImageInspect(ctx, in.Image)
		if e.transient(ctx, in.Image, err) {
			return nil, err
		}
		if len(img.RepoTags) > 0 {
			c.RepoTag = img.RepoTags[0]
		}
	}
	if err := e.dropImageProject(ctx, c, in.Image); err != nil {
		return nil, err
	}
	if err := e.addInherited(ctx, c, &in); err != nil {
		return nil, err
	}
	if c.state.up() {
		if err := e.addRouting(ctx, c); err != nil {
			return nil, err
		}
		if err := e.addSwarm(ctx, c); err != nil {
			return nil, err
		}
	}
	if e.detail {
		c.Inspect = &in
	}
	return c, nil
}

func toContainer(in *container.InspectResponse) (*inspected, error) {
	if in.ContainerJSONBase == nil || in.ID == "" || in.State == nil || in.Config == nil {
		return nil, errors.New("engine sent an incomplete container description")
	}
	c := &inspected{
		Container: labels.Container{
			ID: in.ID, Name: strings.TrimPrefix(in.Name, "/"), Image: in.Config.Image, Hostname: in.Config.Hostname,
			Env: serviceVariables(in.Config.Env), Labels: in.Config.Labels, Started: in.State.StartedAt,
			Networking: labels.Networking{Wanted: map[labels.Port][]labels.Socket{}, Ports: map[labels.Port][]labels.Socket{}},
		},
		state: toState(in.State), stopSignal: in.Config.StopSignal, java: runsJava(in.Path, in.Config.Env),
	}
	c.aliases, c.links = dockerNames(in)
	c.ProxyEnv = proxylabels.Variables(in.Config.Env)
	if in.Config.StopTimeout != nil {
		c.stopTimeout = *in.Config.StopTimeout
	}
	for p := range in.Config.ExposedPorts {
		if pp, ok := labels.ParsePort(string(p)); ok {
			c.Exposed = append(c.Exposed, pp)
		}
	}
	if in.HostConfig != nil {
		c.Mode = string(in.HostConfig.NetworkMode)
		c.dns, c.dnsSearch = in.HostConfig.DNS, in.HostConfig.DNSSearch
		for p, bs := range in.HostConfig.PortBindings {
			if pp, ok := labels.ParsePort(string(p)); ok {
				c.Wanted[pp] = []labels.Socket{}
				for _, b := range bs {
					c.Wanted[pp] = append(c.Wanted[pp], toSocket(b.HostIP, b.HostPort, pp.Proto))
				}
			}
		}
	}
	if in.NetworkSettings != nil {
		for p, bs := range in.NetworkSettings.Ports {
			if pp, ok := labels.ParsePort(string(p)); ok {
				c.Ports[pp] = nil
				for _, b := range bs {
					if s := toSocket(b.HostIP, b.HostPort, pp.Proto); s.Port.Number > 0 {
						c.Ports[pp] = append(c.Ports[pp], s)
					} else if len(c.Wanted[pp]) == 0 { // -P in a routed network: open, without a host port
						c.Wanted[pp] = []labels.Socket{s}
					}
				}
			}
		}
		for name, ep := range in.NetworkSettings.Networks {
			if ep == nil {
				continue
			}
			c.Networks = append(c.Networks, labels.Network{Name: name, ID: ep.NetworkID, IPv4: labels.ParseAddr(ep.IPAddress),
				IPv6: labels.ParseAddr(ep.GlobalIPv6Address), Priority: ep.GwPriority,
				Gateway: labels.ParseAddr(ep.Gateway),
				Subnet:  netip.PrefixFrom(labels.ParseAddr(ep.IPAddress), ep.IPPrefixLen).Masked()})
		}
		sort.Slice(c.Networks, func(i, j int) bool { return c.Networks[i].Name < c.Networks[j].Name })
	}
	return c, nil
}

// serviceVariables are the variables that labels reads. The others may hold secrets, and are forgotten here.
func serviceVariables(env []string) []string {
	var out []string
	for _, v := range env {
		if strings.HasPrefix(v, labels.KeyPrefix) {
			out = append(out, v)
		}
	}
	return out
}

func toSocket(ip, port, proto string) labels.Socket {
	n, _ := strconv.ParseUint(port, 10, 16) // 0 for what is no port; the caller leaves it out
	return labels.Socket{IP: labels.ParseAddr(ip), Port: labels.Port{Number: int(n), Proto: proto}}
}

func toState(s *container.State) containerState {
	out := containerState{status: s.Status, running: s.Running, paused: s.Paused, restarting: s.Restarting,
		dead: s.Dead, exitCode: s.ExitCode, pid: s.Pid, oomKilled: s.OOMKilled, startError: s.Error}
	if s.Health != nil && s.Health.Status != "none" {
		out.health = s.Health.Status
		if n := len(s.Health.Log); n > 0 && s.Health.Log[n-1] != nil {
			out.healthOutput = s.Health.Log[n-1].Output
		}
	}
	return out
}

// readHealthcheck adds what updateHealth needs besides the engine's status.
func (c *inspected) readHealthcheck(in *container.InspectResponse) {
	if in.State.Health == nil {
		return
	}
	config := cmp.Or(in.Config.Healthcheck, &container.HealthConfig{})
	probes := in.State.Health.Log // it may begin with probes of an earlier run
	first := len(probes) - min(cmp.Or(max(config.Retries, 0), healthRetries), healthLogSize)
	passed := func(p *container.HealthcheckResult) bool { return p == nil || p.ExitCode == 0 }
	if first >= 0 && !slices.ContainsFunc(probes[first:], passed) {
		c.stamps.failing = probes[first].Start
	}
	c.startPeriod, c.probeInterval = config.StartPeriod, cmp.Or(config.Interval, healthInterval)
}

// watchedActions are the events that the engine is asked for. The exec_* events of health probes would be far too many.
var watchedActions = []string{"create", "start", "die", "destroy", "kill", "stop", "restart", "pause", "unpause", "oom", "rename",
	"update", "health_status", "connect", "disconnect", "remove", "reload"}

// events passes events to put until the stream ends, and returns why. ready is called when the engine has answered.
func (e *engine) events(ctx context.Context, since time.Time, ready func(), put func(event)) error {
	opts := events.ListOptions{Since: fmt.Sprintf("%d.%09d", since.Unix(), since.Nanosecond())}
	if !e.podman.Load() { // Podman before 4.4 has another name for "die" in filters
		args := filters.NewArgs()
		for _, t := range []string{"container", "network", "daemon", "service"} {
			args.Add("type", t)
		}
		for _, a := range watchedActions {
			args.Add("event", a)
		}
		opts.Filters = args
	}
	msgs, errs := e.cli.Events(ctx, opts)
	ready()
	var usualLag time.Duration
	for {
		select {
		case m := <-msgs:
			ev := toEvent(&m)
			stamp := time.Unix(0, ev.stamp)
			if lag := time.Since(e.clock.steady(stamp)); (lag - usualLag).Abs() > clockSlack {
				_ = e.ping(ctx) // its Date tells a late event from a step of the clock
				usualLag = time.Since(e.clock.steady(stamp))
			}
			ev.podman, ev.at = e.podman.Load(), e.clock.steady(stamp)
			put(ev)
		case err := <-errs:
			return err
		}
	}
}

func toEvent(m *events.Message) event {
	ev := event{kind: string(m.Type), action: string(m.Action), id: m.Actor.ID, attrs: m.Actor.Attributes, stamp: m.TimeNano}
	if ev.action == "" {
		ev.action = m.Status // Podman's older dialect has only this one
	}
	if ev.id == "" {
		ev.id = m.ID // likewise
	}
	if ev.stamp == 0 {
		ev.stamp = m.Time * int64(time.Second)
	}
	return ev
}

// engineEndpoint is the address of an engine, and the option or variable from which it comes.
type engineEndpoint struct {
	host       string
	from       string
	apiVersion string
	tls        *EngineTLS // nil: no TLS
}

func (f *EngineTLS) load() (*tls.Config, error) {
	conf, err := agentclient.TLS{CAFile: f.CA, Cert: f.Cert, Key: f.Key, Verify: !f.SkipVerify}.Config()
	if err != nil {
		return nil, fmt.Errorf("docker TLS: %w", err)
	}
	return conf, nil
}

// contextMeta is a part of meta.json in a context of the docker command.
type contextMeta struct {
	Name      string
	Endpoints map[string]struct {
		Host          string
		SkipTLSVerify bool
	}
}

func readContext(dir, id string) (contextMeta, error) {
	var m contextMeta
	b, err := os.ReadFile(filepath.Join(dir, "contexts", "meta", id, "meta.json"))
	if err != nil {
		return m, err
	}
	return m, textfile.DecodeJSON(b, &m)
}
