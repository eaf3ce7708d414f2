package daemon

import (
	"berth/daemon/internal/telemetry"
	"berth/daemon/internal/tlsconfig"

	"github.com/prometheus/client_golang/prometheus"
)

// ServicesDown returns the services whose berth_service_down is 1.
func (s *Simulated) ServicesDown() (names []string) {
	d, metrics := s.d, telemetry.Discard()
	metrics.Registry = prometheus.NewRegistry()
	metrics.Watch(telemetry.Parts{
		Store: d.store, Agent: d.agent, DNS: d.dns, Monitor: d.monitor, Backups: d.backups, Expiries: tlsconfig.Loaded{}.Expiries,
	})
	families, err := metrics.Registry.Gather()
	if err != nil {
		return []string{err.Error()}
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == "berth_service_down" && m.Gauge.GetValue() == 1 {
				names = append(names, m.Label[1].GetValue())
			}
		}
	}
	return names
}
