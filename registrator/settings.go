package registrator

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"berth"
	"berth/internal/domains"
	hostsockets "berth/internal/host/sockets"
	"berth/internal/proxied"
	"berth/registrator/internal/engine"
	"berth/registrator/internal/proxylabels"
	"berth/registrator/labels"
)

// settingsReader reads containers' labels and variables. It owns what their meaning depends on besides the container:
// this host's addresses, a setting of its proxy, and the cluster's domains.
type settingsReader struct {
	cfg    *Config
	log    *slog.Logger
	labels *labels.Reader
	stats  *counters
	engine *engineState

	nodeAddr, nodeAddr6 netip.Addr       // of this host; invalid: none
	domains             []domains.Domain // the last result of Config.Domains
	domainsUnknown      bool
	scansStopped        bool // see labels.Host
}

// readHost looks up the node's addresses and the domains.
func (sr *settingsReader) readHost() {
	sr.nodeAddr, sr.nodeAddr6 = sr.cfg.nodeAddresses()
	sr.readDomains()
}

// hostChanged reports whether all settings have to be read again, because the node's address or the domains have changed.
func (sr *settingsReader) hostChanged() bool {
	if a, b := sr.cfg.nodeAddresses(); a != sr.nodeAddr || b != sr.nodeAddr6 {
		sr.log.Info("node address changed", "address", a, "before", sr.nodeAddr)
		return true
	}
	return sr.readDomains() // no event announces that they have become known
}

// proxyChanged reports whether all settings have to be read again, because a proxy that scans stopped containers has come or
// gone. Until the first pass is complete, the instances from docker.json tell that there may be one.
func (sr *settingsReader) proxyChanged(all records, synced bool) bool {
	before := sr.scansStopped
	sr.scansStopped = before && !synced
	routed := func(d berth.ServiceDefinition) bool { return d.Meta[proxied.MetaRouted] != "" }
	for _, rec := range all {
		scans := rec.last != nil && !rec.removed && rec.last.ScansStopped
		if scans || (!synced && slices.ContainsFunc(rec.defs, routed)) {
			sr.scansStopped = true
		}
	}
	return sr.scansStopped != before
}

// rebuild reads the settings of a running container.
func (sr *settingsReader) rebuild(rec *record, p *running) {
	network := p.network
	if p.trouble != "" && p.usable != nil {
		network = p.usable // its owner shows no ports now; the instances are critical
	}
	p.settings = sr.read(rec, p.c, network)
	sr.logDropped(rec, p.settings.Dropped)
	if why := hostUnknown(&p.settings); why != "" {
		rec.logOnce(sr.log, labels.ReasonHostUnknown, slog.LevelWarn, "a published port is not registered", "why", why)
	}
}

// read returns what the settings of c ask for, with the addresses and ports of network. A panic costs this container
// only, which is left out until it changes.
func (sr *settingsReader) read(rec *record, c, network *engine.Container) (out labels.Result) {
	defer func() {
		if p := recover(); p != nil {
			sr.stats.update(func(st *Stats) { st.Panics++ })
			out = labels.Result{Reason: labels.ReasonError, Detail: "reading its settings failed"}
			rec.logOnce(sr.log, "panic", slog.LevelError, "reading a container's settings failed, it is skipped until it changes", "panic", p)
		}
	}()
	host := sr.host()
	host.TraefikDefines, host.Domains, host.ScansStopped = sr.traefikDefines(rec), sr.domainsFor(rec), sr.scansStopped
	return sr.labels.Read(&c.Container, &network.Networking, host)
}

// logDropped logs in one line per container which of its settings have no effect; Explain has all.
func (sr *settingsReader) logDropped(rec *record, dropped []string) {
	switch len(dropped) {
	case 0:
	case 1:
		rec.logOnce(sr.log, dropped[0], slog.LevelInfo, "a setting of the container has no effect", "why", dropped[0])
	default:
		rec.logOnce(sr.log, "dropped", slog.LevelInfo, "settings of the container have no effect, berth explain shows all", "count", len(dropped), "first", dropped[0])
	}
}

// host describes this host for the reader of labels, which does no I/O itself.
func (sr *settingsReader) host() labels.Host {
	return labels.Host{Node: sr.cfg.Node, Engine: sr.engine.engineID, Rootless: sr.engine.info.Rootless, IPv4: sr.nodeAddr, IPv6: sr.nodeAddr6,
		Docker: sr.engine.info.DockerMajor(), Podman: sr.engine.info.Podman, Detached: sr.engine.info.DetachesNetwork(), Self: sr.engine.info.Self,
		Interface: interfaceAddrs, Bridges: bridgeAddrs, Has: hostsockets.IsHost}
}

// interfaceAddrs returns the addresses of one of the host's network interfaces.
func interfaceAddrs(name string) ([]netip.Addr, error) {
	ifc, err := net.InterfaceByName(name)
	if err != nil {
		return nil, errors.New("the host has no interface " + name[:min(len(name), 80)])
	}
	addrs, err := ifc.Addrs()
	return hostsockets.Addrs(addrs, err), err
}

const (
	templateTimeout  = 10 * time.Second
	templateMaxBytes = 64 << 10
)

// httpGet fetches url for a template; empty on any error.
func httpGet(url string) []byte {
	c := http.Client{Timeout: templateTimeout}
	resp, err := c.Get(url) // the client's timeout bounds it
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, templateMaxBytes))
	if err != nil {
		return nil
	}
	return body
}

// isStarting reports whether names that the container's labels ask for wait for its HEALTHCHECK's first result.
func (sr *settingsReader) isStarting(rec *record, settings *labels.Result) bool {
	ignores := slices.ContainsFunc(settings.Instances, func(in labels.Instance) bool { return !in.UseHealth })
	labelled := len(settings.Named)+len(settings.Proxied) > 0
	return labelled && !ignores && rec.health.Status == healthStarting && sr.cfg.HealthStarting == berth.StatusCritical
}

// servicesOf names the services that a container has had, or has asked for.
func (sr *settingsReader) servicesOf(rec *record, c *engine.Container) []string {
	switch {
	case len(rec.defs) > 0:
		return serviceNames(rec.defs)
	case len(rec.lastDefs) == 0 && !rec.running(): // it ended before it was registered
		return sr.read(rec, c, c).Named
	}
	return serviceNames(rec.lastDefs)
}

func serviceNames(defs []berth.ServiceDefinition) (names []string) {
	for i := range defs {
		names = append(names, defs[i].Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// readWaking finds the names that stay registered while the container is stopped, because a request starts it.
func (sr *settingsReader) readWaking(rec *record) {
	rec.waking = nil
	if rec.last == nil || rec.removed || !(sr.scansStopped || proxylabels.Wakes(rec.last.Labels)) {
		return
	}
	for _, in := range sr.read(rec, rec.last, rec.last).Proxied {
		if in.Route.Wakes {
			in.Definition.Checks, in.Heartbeat = nil, nil // its address may be another container's by then
			rec.waking = append(rec.waking, in)
		}
	}
}
