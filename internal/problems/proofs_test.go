package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/proxied"
)

func TestEvaluate_Proofs(t *testing.T) {
	type change = func(*Facts)
	route := func(node int, name string, meta ...string) change {
		return func(f *Facts) {
			s := &berth.ServiceInstance{ID: name, Name: name, Meta: map[string]string{proxied.MetaScheme: "https", berth.MetaNames: name + "."}}
			for pair := range slices.Chunk(meta, 2) {
				s.Meta[pair[0]] = pair[1]
			}
			f.Nodes[node].Services = append(f.Nodes[node].Services, s)
		}
	}
	lapsed := func(node int, name string) change { return route(node, name, proxied.MetaUnproven, "it sends 404") }
	unproven := func(node int, name, proof string, meta ...string) change {
		return route(node, name, append(meta, berth.MetaNames, "", proxied.MetaProof, proof, proxied.MetaUnproven, "it sends 403")...)
	}
	drained := func(node int) change {
		return func(f *Facts) {
			f.check(node, berth.ServiceMaintenancePrefix+"w.lan", "w.lan", berth.StatusCritical, "")
		}
	}
	const broken = "route-broken true: The proxy on a no longer serves w.lan"
	for name, c := range map[string]struct {
		changes []change
		want    []string
	}{
		"served":               {[]change{route(0, "w.lan")}, nil},
		"never proven":         {[]change{unproven(0, "w.lan", "unserved")}, []string{"route-unproven false: The proxy on a has not served w.lan: for w.lan, it sends 403"}},
		"not asked yet":        {[]change{unproven(0, "w.lan", "pending")}, nil},
		"left alone":           {[]change{unproven(0, "w.lan", "unserved", proxied.MetaLeftAlone, "true")}, nil},
		"moved":                {[]change{route(0, "w.lan"), unproven(1, "w.lan", "unserved", proxied.MetaLeftAlone, "true")}, []string{"route-unproven false: The proxy on b"}},
		"on another port":      {[]change{unproven(0, "w.lan", "partly")}, nil},
		"a guarded path":       {[]change{route(0, "w.lan"), unproven(1, "w.lan", "unserved", proxied.MetaPaths, "true")}, nil},
		"unproven and drained": {[]change{unproven(0, "w.lan", "unserved"), drained(0)}, nil},
		"one host":             {[]change{lapsed(0, "w.lan"), route(1, "w.lan")}, []string{"route-lost false: The proxy on a no longer serves w.lan: for w.lan, it sends 404. The name leads"}},
		"all hosts":            {[]change{lapsed(0, "w.lan"), lapsed(1, "w.lan")}, []string{broken + ": for w.lan, it sends 404. No other", "route-broken true: The proxy on b"}},
		"many names":           {[]change{lapsed(0, "w.lan"), lapsed(0, "x.lan"), lapsed(0, "y.lan")}, []string{broken + " and 2 more: for w.lan, it"}},
		"drained":              {[]change{lapsed(0, "w.lan"), route(1, "w.lan"), drained(0)}, nil},
		"the other is":         {[]change{lapsed(0, "w.lan"), route(1, "w.lan"), drained(1)}, []string{broken}},
		"a wildcard":           {[]change{lapsed(0, "*.w.lan")}, []string{"route-lost false"}},
		"certificate": {[]change{route(0, "w.lan", proxied.MetaExpires, "2027-02-01T00:00:00Z")}, []string{
			"route-certificate false: The proxy on a will soon lack a certificate for w.lan: for w.lan, the certificate expires on 2027-02-01 at 00:00 UTC"}},
	} {
		f := cluster()
		for _, apply := range c.changes {
			apply(f)
		}
		var got []string
		for _, p := range Evaluate(f).Problems {
			got = append(got, fmt.Sprintf("%s %v: %s: %s", p.Kind, p.FailsDoctor(), p.What, p.Why))
		}
		if slices.Sort(got); !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
