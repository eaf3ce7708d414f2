package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/choice"
)

func TestEvaluate_Fallbacks(t *testing.T) {
	type change = func(*Facts)
	meta := func(node int, key, value string) change {
		return func(f *Facts) { f.Nodes[node].Services[0].Meta[key] = value }
	}
	backup := meta(1, "dns_backup", "true")
	drained := func(f *Facts) { f.check(0, berth.ServiceMaintenancePrefix+"one", "one", berth.StatusCritical, "") }
	up := []*berth.HealthEntry{{Node: &berth.Node{}, Service: &berth.ServiceInstance{}}}
	failover := func(here, there []*berth.HealthEntry, reachable bool) change {
		standbys := []choice.Standby{{Datacenter: "dc2", Entries: there, Reachable: reachable}}
		return func(f *Facts) { f.Failovers = map[string]choice.Situation{"api": {Entries: here, Standbys: standbys}} }
	}
	idle := func(standbys ...choice.Standby) change {
		return func(f *Facts) { f.Failovers = map[string]choice.Situation{"api": {Entries: up, Standbys: standbys}} }
	}
	empty := choice.Standby{Datacenter: "dc2", Reachable: true, Unusable: time.Hour}
	silent := choice.Standby{Datacenter: "dc3", Entries: up, Unusable: time.Hour}
	for _, c := range []struct {
		changes []change
		want    string
	}{
		{[]change{backup}, ""},
		{[]change{backup, drained}, "warning web runs on its backups: no regular instance is healthy"},
		{[]change{backup, func(f *Facts) { f.Nodes[0].Services = nil }}, "is registered, so DNS returns the backups on b"},
		{[]change{backup, func(f *Facts) { f.Rules.Failed = choice.NewHosts([]string{"a"}) }}, "on-backups"},
		{[]change{meta(0, "dns_backup", "ture")}, ""}, // its host reports the label
		{[]change{meta(0, berth.MetaSource, "api"), meta(0, "dns_backup", "10.0.0.2")}, ""},
		{[]change{meta(0, berth.MetaSource, "api"), meta(0, "dns_backup", "ture\x1b")},
			`dns_backup is "ture\x1b" for one on a, and has no effect: want true`},
		{[]change{meta(0, "dns_limit", "1"), meta(1, "dns_limit", "01")}, ""},
		{[]change{meta(0, "dns_limit", "1"), meta(1, "dns_limit", "2")}, "dns_limit is 1 for one on a, 2 for one on b"},
		{[]change{meta(0, "dns_prefer", "host"), meta(0, berth.MetaContainerName, "web_1")}, "host for web_1 on a"},
		{[]change{meta(0, "dns_prefer", "host")}, "dns_prefer is not set for one on b, host for one on a"},
		{[]change{meta(0, berth.MetaSource, "api"), meta(0, "DNS-Bakup", "true")}, "did you mean dns_backup?"},
		{[]change{meta(0, berth.MetaSource, "api"), meta(0, "dns_prefix", "x")}, ""},
		{[]change{failover(up, up, true)}, ""},
		{[]change{failover(nil, up, true)}, "failed-over warning api has failed over to dc2"},
		{[]change{failover(nil, up, false)}, "critical api has failed over to the last known instances of dc2"},
		{[]change{failover(nil, nil, true)}, "critical api cannot fail over: dc1 has no healthy instance, dc2 has none"},
		{[]change{idle(empty, silent)}, "warning api has nowhere to fail over to: dc1 has a healthy instance, " +
			"but dc2 has none, dc3 cannot be read"},
		{[]change{idle(empty, choice.Standby{Entries: up, Reachable: true})}, ""},
		{[]change{idle(choice.Standby{Reachable: true, Unusable: time.Minute})}, ""},
		{[]change{idle(choice.Standby{Refused: true, Unusable: time.Hour})}, ""},
	} {
		f := cluster()
		for _, change := range c.changes {
			change(f)
		}
		var got, want []string
		for _, p := range Evaluate(f).Problems {
			got = append(got, fmt.Sprintf("%s %s %s: %s", p.Kind, p.Severity, p.What, p.Why))
		}
		if c.want != "" {
			want = []string{c.want}
		}
		if !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
