package hostclaims

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

// serve gives a host one container for each path.
func (c *cluster) serve(node string, paths ...string) {
	var defs []berth.ServiceDefinition
	for _, path := range paths {
		defs = append(defs, berth.ServiceDefinition{ID: path, Name: "pay.lan", Meta: map[string]string{
			berth.MetaContainer: path, berth.MetaNames: name, proxied.MetaScheme: "https", proxied.MetaPaths: path}})
	}
	testutil.NoError(c.t, c.hosts[node].Replace(berth.SourceDocker, defs))
}

// servers returns the hosts that DNS returns, and checks that a check explains the absence of each other one.
func (c *cluster) servers() string {
	synctest.Wait()
	var entries []*berth.HealthEntry
	for _, s := range c.Claimants(name) {
		entries = append(entries, &berth.HealthEntry{Node: &berth.Node{Name: s.Node}, Service: s})
	}
	var nodes []string
	for _, e := range (choice.Rules{}).Serving(entries) {
		nodes = append(nodes, e.Node.Name)
	}
	for node, a := range c.hosts {
		a.mu.Lock()
		for _, def := range a.published {
			if slices.Contains(nodes, node) != (len(def.Checks) == 0) {
				c.t.Errorf("%s has the checks %v while DNS returns %v", node, def.Checks, nodes)
			}
		}
		a.mu.Unlock()
	}
	slices.Sort(nodes)
	return strings.Join(slices.Compact(nodes), "")
}

func TestArbiter_Paths(t *testing.T) {
	// A step is "HOST PATH..." or "wait", then the hosts to which the name leads.
	for title, steps := range map[string]string{
		"replicas":         "a web>a, b web>ab, a>b",
		"move":             "a web api>a, b api>a, b api web>ab, a web>b, a>b",
		"split":            "a web>a, b api>a, wait>a, b api web>b, a web api>ab",
		"half a move":      "a web api>a, b api>a, a web>a",
		"owner's redeploy": "a web>a, b api>a, a>, a web>a",
		"owner moves":      "a web>a, b api>a, c web>ac, a>c, wait>c",
		"long absence":     "a web>a, b api>a, a>, wait>b, a web>a",
		"rolling change":   "a v1>a, b v1>ab, a v2>b, b v2>ab",
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &cluster{t: t, hosts: map[string]*Arbiter{}}
				for _, node := range []string{"a", "b", "c"} {
					c.start(node, "")
				}
				for step := range strings.SplitSeq(steps, ", ") {
					action, want, _ := strings.Cut(step, ">")
					if words := strings.Fields(action); words[0] == "wait" {
						time.Sleep(Grace + 2*time.Second)
					} else {
						c.serve(words[0], words[1:]...)
					}
					if got := c.servers(); got != want {
						t.Fatalf("%s: the name leads to %q", step, got)
					}
				}
			})
		})
	}
}
