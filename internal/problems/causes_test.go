package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

// behindProxy gives host c the names a.lan and b.lan of the container app, and returns a function that fails a check of both.
func behindProxy(f *Facts) func(id func(string) string, check berth.Check) {
	n, names := f.Nodes[2], []string{"a.lan", "b.lan"}
	for _, name := range names {
		n.Services = append(n.Services, &berth.ServiceInstance{ID: name, Name: name, Meta: map[string]string{
			berth.MetaSource: berth.SourceDocker, berth.MetaContainer: "app", berth.MetaNames: name + ".",
			proxied.MetaPaths: proxied.EncodePaths([]string{""}), proxied.MetaScheme: "http",
		}})
	}
	return func(id func(string) string, check berth.Check) {
		for _, name := range names {
			check.CheckID, check.ServiceID, check.Status = id(name), name, berth.StatusCritical
			n.Checks = append(n.Checks, new(check))
		}
	}
}

func TestEvaluate_FollowersShareTheProblemOfTheirCause(t *testing.T) {
	const critical = berth.StatusCritical
	for faults, want := range map[string]string{
		"port":                     "The proxy edge on c does not serve a.lan and 1 more [a.lan b.lan]",
		"port route":               "The proxy edge on c does not serve a.lan and 1 more [a.lan b.lan]",
		"route alias pay-stops":    "The proxy edge on c does not serve a.lan and 1 more [a.lan b.lan]",
		"process":                  "The proxy on c does not serve a.lan and 1 more [a.lan b.lan]",
		"port route crash":         "crash [a.lan b.lan]",
		"route alias pay-fails":    "pay is down: no instance is healthy [a.lan b.lan pay]",
		"alias pay-fails":          "pay is down: no instance is healthy [a.lan b.lan pay]",
		"alias pay-drained":        "",
		"alias pay-lost":           "Host c has lost the address of pay and 2 more [a.lan b.lan pay]",
		"remote-alias pay-drained": "one is drained, and the checks of shop follow it [shop]",
		"two-ports":                "pay is down: no instance is healthy [pay]; pay-admin is down: no instance is healthy [pay-admin]",
		"web-alias":                "web is degraded, and takes other services down [shop]",
		"port warm-up":             "",
		"unhealthy":                "a.lan is down: no instance is healthy [a.lan b.lan]",
		"unhealthy left-alone":     "",
		"port silent":              "host-silent [a.lan b.lan pay]",
		"host-warns":               "host-check []",
		"host-warns only-passing":  "host-check [a.lan b.lan pay]",
		"remote-alias silent":      "host-silent [a.lan b.lan pay shop]",
		"remote-alias reaped":      "host-missing [shop]",
		"no-owner":                 "The container edge on c provides no network for a.lan and 2 more [a.lan b.lan pay]",
		"no-owner crash":           "crash [a.lan b.lan pay]",
		"self-alias":               "shop is down: no instance is healthy [shop]",
		"old-alias":                "shop is down: no instance is healthy [shop]",
	} {
		t.Run(faults, func(t *testing.T) {
			f := cluster()
			fail := behindProxy(f)
			shop := func(target berth.CheckTarget) {
				f.Nodes[0].Services = append(f.Nodes[0].Services, &berth.ServiceInstance{ID: "shop", Name: "shop"})
				f.Nodes[0].Checks = []*berth.Check{{ServiceID: "shop", Type: berth.CheckAlias, Status: critical, Definition: target}}
			}
			alias := berth.Check{Type: berth.CheckAlias, Output: "failing", Definition: berth.CheckTarget{AliasService: "one"}}
			apply := map[string]func(){
				"port":         func() { fail(proxied.PortCheckID, berth.Check{Notes: "edge 12ab", Output: "refused"}) },
				"process":      func() { fail(proxied.PortCheckID, berth.Check{Output: "refused"}) },
				"route":        func() { fail(proxied.RouteCheckID, berth.Check{Notes: "edge 12ab", Output: "container edge: exited"}) },
				"warm-up":      func() { fail(proxied.RouteCheckID, berth.Check{Notes: "edge 12ab", Output: "starting"}) },
				"alias":        func() { fail(proxied.ServiceCheckID, alias) },
				"unhealthy":    func() { fail(func(id string) string { return "docker:" + id }, berth.Check{Output: "unhealthy"}) },
				"crash":        func() { f.Reports["c"].Crashes = []Crash{{ContainerID: "e", Container: "edge"}} },
				"pay-fails":    func() { f.check(2, "http", "one", critical, "500") },
				"pay-lost":     func() { f.check(2, "docker:one", "one", critical, LostAddress+"10.0.0.3") },
				"pay-stops":    func() { f.check(2, "docker:one", "one", critical, "stopping") },
				"pay-drained":  func() { f.check(2, berth.ServiceMaintenancePrefix+"one", "one", critical, "") },
				"silent":       func() { f.silence(2) },
				"reaped":       func() { f.Nodes, f.Findings = f.Nodes[:2], []Finding{{Kind: KindHostMissing, Node: "c"}} },
				"host-warns":   func() { f.check(2, "load", "", berth.StatusWarning, "high") },
				"only-passing": func() { f.Members[1].Tags["only_passing"] = "1" },
				"remote-alias": func() { shop(berth.CheckTarget{AliasNode: "C", AliasService: "one"}) },
				"self-alias":   func() { shop(berth.CheckTarget{AliasService: "shop"}) },
				"web-alias":    func() { shop(alias.Definition); f.check(0, "http", "one", critical, "500") },
				"old-alias":    func() { shop(berth.CheckTarget{}) },
				"no-owner": func() {
					const output = "network owner edge is not running"
					f.check(2, "docker:one", "one", critical, output)
					fail(func(id string) string { return "docker:" + id }, berth.Check{Output: output})
				},
				"two-ports": func() {
					n := f.Nodes[2]
					n.Services = append(n.Services, &berth.ServiceInstance{ID: "two", Name: "pay-admin", Meta: n.Services[0].Meta})
					f.check(2, "docker:one", "one", critical, "unhealthy")
					f.check(2, "docker:two", "two", critical, "unhealthy")
				},
				"left-alone": func() {
					for _, s := range f.Nodes[2].Services[1:] {
						s.Meta[proxied.MetaLeftAlone], s.Meta[proxied.MetaProof] = "true", string(proxied.Unserved)
					}
				},
			}
			for fault := range strings.FieldsSeq(faults) {
				apply[fault]()
			}
			var got []string
			for _, p := range Evaluate(f).Problems {
				if p.Kind != KindServiceDown {
					p.What = string(p.Kind)
				}
				got = append(got, fmt.Sprint(p.What, " ", p.Down))
			}
			slices.Sort(got)
			testutil.Equal(t, strings.Join(got, "; "), want)
		})
	}
}
