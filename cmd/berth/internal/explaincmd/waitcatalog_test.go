package explaincmd

import (
	"slices"
	"strings"
	"testing"
)

func FuzzDatacenterIn(f *testing.F) {
	for _, suffix := range []string{"consul", "dc2.consul", "dc2.dc.consul", "a.b.consul", "xconsul", "x."} {
		f.Add(suffix)
	}
	f.Fuzz(func(t *testing.T, suffix string) {
		dc, ok := datacenterIn(suffix, "Consul.", "")
		forms := []string{"consul", dc + ".consul", dc + ".dc.consul", "dc.consul"}
		if ok && (strings.Contains(dc, ".") || !slices.Contains(forms, suffix)) {
			t.Fatalf("%q is taken for datacenter %q", suffix, dc)
		}
	})
}
