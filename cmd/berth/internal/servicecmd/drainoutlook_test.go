package servicecmd

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/choice"
	"berth/internal/failover"
	"berth/internal/proxied"
)

func TestDrainOutlook_ProxiedNames(t *testing.T) {
	host := func(status string, meta map[string]string) *berth.HealthEntry {
		return &berth.HealthEntry{
			Node: &berth.Node{Name: "h"}, Service: &berth.ServiceInstance{ID: "one", Meta: meta},
			Checks: []*berth.Check{{CheckID: berth.DockerCheckPrefix + "one", Status: status}},
		}
	}
	hosts := map[string]*berth.HealthEntry{
		"healthy":   host(berth.StatusPassing, nil),
		"unhealthy": host(berth.StatusCritical, nil),
		"held":      host(berth.StatusCritical, map[string]string{proxied.MetaRouted: "true"}),
		"held-too":  host(berth.StatusCritical, map[string]string{proxied.MetaRouted: "true"}),
		"unproven":  host(berth.StatusPassing, map[string]string{proxied.MetaProof: "unserved"}),
		"alone":     host(berth.StatusPassing, map[string]string{proxied.MetaProof: "unserved", proxied.MetaLeftAlone: "true"}),
	}
	for _, c := range []struct {
		hosts, want string // the first host is drained
		asks        bool
	}{
		{"alone", "has served it is healthy now", false},
		{"unhealthy", "no instance is healthy now", false},
		{"unhealthy alone", "has served it is healthy now", false},
		{"alone unhealthy", "has served it is healthy now", false},
		{"unproven unhealthy", "will not resolve", true},
		{"healthy alone", "whose proxy has served it: on h, ", true},
		{"held", "last host whose proxy still routes it", false},
		{"held held-too", "no instance is healthy now", false},
		{"held alone", "whose proxy has served it: on h, ", true},
		{"held unproven", "whose proxy has served it: on h, ", true},
		{"unproven held", "has served it is healthy now", false},
		{"held healthy", "1 healthy instance will be left", false},
		{"healthy held", "will lead to a host whose proxy still routes it", true},
	} {
		var all []*berth.HealthEntry
		for name := range strings.FieldsSeq(c.hosts) {
			all = append(all, hosts[name])
		}
		text, asks := drainOutlook("wiki.lan", choice.Rules{}, all, all[:1], func() []failover.Status { return nil })
		if !strings.HasSuffix(text, c.want) || asks != c.asks {
			t.Errorf("%s: got %q, %v; want %q, %v", c.hosts, text, asks, c.want, c.asks)
		}
	}
}
