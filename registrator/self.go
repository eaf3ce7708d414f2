package registrator

import (
	"errors"
	"net"
	"net/netip"
	"reflect"
	"time"

	hostsockets "berth/internal/host/sockets"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// followSelf reads all settings again when berth's own container has joined or left a network.
func (s *state) followSelf(c *engine.Container, now time.Time) {
	if c.ID != s.cfg.Container || !c.State.Up() {
		return
	}
	s.addresses.setOwn(c.Networks)
	if s.info.Self == nil || !reflect.DeepEqual(s.info.Self.Networks, c.Networks) {
		s.info.Self = &c.Networking
		s.rebuildAll(now)
	}
}

// AddressTrouble reports that containers are not registered because the host's address is not known; nil if none is.
func (r *Registrator) AddressTrouble() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range r.state.records {
		if p, ok := rec.phase.(*running); ok && hostUnknown(&p.settings) != "" {
			return errors.New("published ports are not registered: " + hostUnknown(&p.settings))
		}
	}
	return nil
}

// hostUnknown returns the detail of a refusal for want of the host's address, or "".
func hostUnknown(settings *labels.Result) string {
	for _, p := range settings.Ports {
		if p.Reason == labels.ReasonHostUnknown {
			return p.Detail
		}
	}
	if settings.Reason == labels.ReasonHostUnknown {
		return settings.Detail
	}
	return ""
}

// bridgeAddrs returns the host's addresses on the engine's bridges.
func bridgeAddrs() (out []netip.Addr) {
	all, _ := net.Interfaces() // without them, only the container's own gateways are known
	for _, ifc := range all {
		if hostsockets.IsEngineBridge(ifc.Name) {
			addrs, _ := interfaceAddrs(ifc.Name) // it may have been removed meanwhile
			out = append(out, addrs...)
		}
	}
	return out
}
