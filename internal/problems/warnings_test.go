package problems

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"berth"
	"berth/internal/setting"
	"berth/internal/testkit/testutil"
)

type storedWarnings map[string]*berth.PreparedQuery

func (s storedWarnings) DismissedWarnings() DismissedWarnings {
	return ReadDismissedWarnings("dc1", slices.Collect(maps.Values(s)))
}

func (s storedWarnings) DismissWarning(_ context.Context, p Problem) error {
	s[p.DismissalQuery().ID] = p.DismissalQuery()
	return nil
}

func (s storedWarnings) UndismissWarning(_ context.Context, p Problem) error {
	delete(s, p.DismissalQuery().ID)
	return nil
}

func TestDismissedWarnings_TheStoredFormCoversOnlyItsSubject(t *testing.T) {
	text, err := os.ReadFile("testdata/dismissal-1.json")
	testutil.NoError(t, err)
	q := new(berth.PreparedQuery)
	testutil.NoError(t, json.Unmarshal(text, q))
	testutil.Equal(t, setting.Is(q), true)
	dismissed := ReadDismissedWarnings("dc1", []*berth.PreparedQuery{q})
	testutil.Equal(t, dismissed[0].DismissalQuery().Service, q.Service)

	of := func(k Kind, node, container, service string) Problem {
		return k.New(Problem{Node: node, Container: container, Service: service}, node, container)
	}
	same := of(KindIgnoredLabel, "n1", "web-1", "web")
	testutil.Equal(t, len(dismissed.Filter([]Problem{same})), 0)
	same.Severity = Critical
	for _, p := range []Problem{
		same, of(KindUnregistered, "n1", "web-1", "web"), of(KindIgnoredLabel, "n2", "web-1", "web"),
		of(KindIgnoredLabel, "n1", "web-2", "web"), of(KindIgnoredLabel, "n1", "web-1", ""),
	} {
		if left := dismissed.Filter([]Problem{p}); len(left) != 1 || left[0].Dismissible != (p.Severity == Warning) {
			t.Errorf("%+v became %+v", p, left)
		}
	}
}

func TestDismissedWarnings_AnUnhealthyAgentStaysUnhealthy(t *testing.T) {
	var dismissed DismissedWarnings
	for _, k := range []Kind{KindPort53, KindStaleReplica, KindFirewall} {
		p, ok := HostWarning("n1", k.id("n1"))
		testutil.Equal(t, ok, true)
		dismissed = append(dismissed, p)
	}
	stay := []Finding{{Kind: KindStaleReplica}, {Kind: KindFirewallDNS}, {Kind: KindDiskFull}}
	testutil.Equal(t, dismissed.FilterFindings("n1", append([]Finding{{Kind: KindPort53}, {Kind: KindFirewall}}, stay...)), stay)
	for _, id := range []string{KindPort53.id("n2"), KindHostDNS.id("n1"), KindOpenAPI.id("n1"), ""} {
		if p, ok := HostWarning("n1", id); ok {
			t.Errorf("%s is %+v", id, p)
		}
	}
}

func TestMonitor_ADismissalTakesEffectAtOnceAndOutlastsTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, stored := &pushingHost{full: true}, storedWarnings{}
		listed := func(m *Monitor) bool {
			r, err := m.Current(t.Context())
			testutil.NoError(t, err)
			return HasKind(r.Problems, KindDiskFull)
		}
		first, next := NewMonitor("dc1", "s1", h, h, stored), NewMonitor("dc1", "s2", h, h, stored)
		testutil.Equal(t, listed(first), true)
		testutil.NoError(t, first.Dismiss(t.Context(), KindDiskFull.New(Problem{Node: "Web"}, "Web")))
		testutil.Equal(t, listed(first) || listed(next), false)
		testutil.NoError(t, next.Undismiss(t.Context(), next.Dismissed()[0]))
		testutil.Equal(t, listed(next), true)
	})
}

func TestDismissedWarnings_AnUnprovenNameHidesNoFurtherOne(t *testing.T) {
	one := KindRouteUnproven.New(Problem{Node: "n1", Service: "a.lan"}, "n1")
	two := one
	two.What += " and 1 more"
	dismissed := ReadDismissedWarnings("dc1", []*berth.PreparedQuery{one.DismissalQuery()})
	testutil.Equal(t, len(dismissed.Filter([]Problem{one})), 0)
	testutil.Equal(t, len(dismissed.Filter([]Problem{two})), 1)
}
