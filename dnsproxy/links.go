package dnsproxy

import (
	"reflect"
	"slices"
	"time"

	"berth/dnsproxy/internal/resolved"
	hostrecord "berth/internal/host/hostdns/record"
	"berth/internal/logs"
)

// hostLinks follows the links of systemd-resolved. Server.reload guards it.
type hostLinks struct {
	reader  resolved.Reader
	tailnet tailnet
	inUse   []resolved.Link
	warn    logs.Every
}

// readLinks returns the links whose domains berth must route because it bypasses resolved or tailscaled.
func (s *Server) readLinks(cfg *Config) []resolved.Link {
	if !hostrecord.BypassesResolved(cfg.Forward.ResolvConf) {
		return nil
	}
	links, err := s.links.reader.Links()
	if err != nil && s.links.warn.Allow(time.Now(), time.Hour) {
		s.log.Warn("reading the links of systemd-resolved failed; if that lasts, "+
			"name the domains of VPNs in dns_config.upstreams", "err", err)
	}
	links = append(links, s.links.tailnet.links(cfg.Forward.ResolvConf)...)
	for i := range links {
		links[i].Servers = s.withoutSelf(links[i].Servers)
	}
	return slices.DeleteFunc(links, func(l resolved.Link) bool { return len(l.Servers) == 0 })
}

func (s *Server) linksChanged() bool {
	s.reload.Lock()
	defer s.reload.Unlock()
	return !reflect.DeepEqual(s.readLinks(s.config.Load()), s.links.inUse)
}
