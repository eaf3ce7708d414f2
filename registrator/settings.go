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

	hostsockets "berth/internal/host/sockets"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// rebuild reads the settings of a running container.
func (s *state) rebuild(rec *record, p *running) {
	network := p.network
	if p.trouble != "" && p.usable != nil {
		network = p.usable // its owner shows no ports now; the instances are critical
	}
	p.settings = s.read(rec, p.c, network)
	s.logDropped(rec, p.settings.Dropped)
	if why := hostUnknown(&p.settings); why != "" {
		rec.logOnce(s.log, labels.ReasonHostUnknown, slog.LevelWarn, "a published port is not registered", "why", why)
	}
}

// read returns what the settings of c ask for, with the addresses and ports of network. A panic costs this container
// only, which is left out until it changes.
func (s *state) read(rec *record, c, network *engine.Container) (out labels.Result) {
	defer func() {
		if p := recover(); p != nil {
			s.stats.update(func(st *Stats) { st.Panics++ })
			out = labels.Result{Reason: labels.ReasonError, Detail: "reading its settings failed"}
			rec.logOnce(s.log, "panic", slog.LevelError, "reading a container's settings failed, it is skipped until it changes", "panic", p)
		}
	}()
	host := s.host()
	host.TraefikDefines, host.Domains = s.traefikDefines(rec), s.domainsFor(rec)
	return s.labels.Read(&c.Container, &network.Networking, host)
}

// logDropped logs in one line per container which of its settings have no effect; Explain has all.
func (s *state) logDropped(rec *record, dropped []string) {
	switch len(dropped) {
	case 0:
	case 1:
		rec.logOnce(s.log, dropped[0], slog.LevelInfo, "a setting of the container has no effect", "why", dropped[0])
	default:
		rec.logOnce(s.log, "dropped", slog.LevelInfo, "settings of the container have no effect, berth explain shows all", "count", len(dropped), "first", dropped[0])
	}
}

// host describes this host for the reader of labels, which does no I/O itself.
func (s *state) host() labels.Host {
	return labels.Host{Node: s.cfg.Node, Engine: s.engineID, Rootless: s.info.Rootless, IPv4: s.nodeAddr, IPv6: s.nodeAddr6,
		Docker: s.info.DockerMajor(), Podman: s.info.Podman, Detached: s.info.DetachesNetwork(), Self: s.info.Self,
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
func (s *state) isStarting(rec *record, settings *labels.Result) bool {
	ignores := slices.ContainsFunc(settings.Instances, func(in labels.Instance) bool { return !in.UseHealth })
	labelled := len(settings.Named)+len(settings.Proxied) > 0
	return labelled && !ignores && rec.health.Status == healthStarting && s.cfg.HealthStarting == berth.StatusCritical
}

// servicesOf names the services that a container has had, or has asked for.
func (s *state) servicesOf(rec *record, c *engine.Container) []string {
	switch {
	case len(rec.defs) > 0:
		return serviceNames(rec.defs)
	case len(rec.lastDefs) == 0 && !rec.running(): // it ended before it was registered
		return s.read(rec, c, c).Named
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
