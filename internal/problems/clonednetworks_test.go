package problems

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestClonedNetworks_AreToldFromASharedEngine(t *testing.T) {
	bridges := func(engine, defaultBridge, shop string) *berth.Bridges {
		return &berth.Bridges{Engine: engine, List: []berth.Bridge{{ID: defaultBridge, Name: "bridge"}, {ID: shop, Name: "shop"}}}
	}
	for name, c := range map[string]struct {
		other *berth.Bridges
		want  string
	}{
		"clone":             {bridges("e1", "d2", "s1"), "cloned-network b a"},
		"shared engine":     {bridges("e1", "d1", "s1"), ""},
		"network recreated": {bridges("e1", "d2", "s2"), ""},
		"new engine ID":     {bridges("e2", "d2", "s1"), ""},
		"older agent":       {nil, ""},
	} {
		f := cluster()
		f.Reports["a"].Bridges, f.Reports["b"].Bridges = bridges("e1", "d1", "s1"), c.other
		got := ""
		for _, p := range Evaluate(f).Problems {
			got += string(p.Kind) + " " + p.Node + " " + strings.Join(p.Nodes, ",")
		}
		testutil.Equal(t, name+": "+got, name+": "+c.want)
	}
}
