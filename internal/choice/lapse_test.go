package choice

import (
	"testing"

	"berth"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

func TestAssess_ALapsedProofRanksBetweenAServedOneAndAProposal(t *testing.T) {
	on := func(node string, meta map[string]string) *berth.HealthEntry {
		meta[proxied.MetaScheme] = "https"
		if !proxied.Proposes(meta) {
			meta[berth.MetaNames] = "w.lan."
		}
		return &berth.HealthEntry{Node: &berth.Node{Name: node}, Service: &berth.ServiceInstance{Name: "w.lan", Meta: meta}}
	}
	lapsed := on("a", map[string]string{proxied.MetaUnproven: "it sends 404"})
	served := on("b", map[string]string{})
	partly := on("c", map[string]string{proxied.MetaProof: string(proxied.Partly)})

	beside := Rules{}.Assess([]*berth.HealthEntry{lapsed, served})
	testutil.Equal(t, beside[0].Verdict.Name()+": "+beside[0].Reason, "unproven: on a, it sends 404")
	last := Rules{}.Assess([]*berth.HealthEntry{lapsed, partly})
	testutil.Equal(t, last[0].Verdict.Name()+" "+last[1].Verdict.Name(), "chosen unproven")

	afterDrain := Rules{}.Standing([]*berth.HealthEntry{lapsed}, []*berth.HealthEntry{lapsed, served})
	testutil.Equal(t, afterDrain, Standing{Unproven: "on a, it sends 404"})
}
