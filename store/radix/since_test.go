package radix

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTree_Since_MissesNothing(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var w Writer
	tree, value := New(), 0
	for range 300 {
		old, put := tree, model{}
		for range r.IntN(6) {
			k := keys[r.IntN(len(keys))]
			if value++; r.IntN(2) == 0 {
				w.Put(&tree, []byte(k), value)
				put[k] = value
			} else {
				w.Delete(&tree, []byte(k))
				delete(put, k)
			}
			if r.IntN(3) == 0 {
				w.Notify()
			}
		}
		w.Notify()
		got := slices.Collect(tree.Since(old))
		for k, v := range put {
			if !slices.Contains(got, v) {
				t.Fatalf("the new value of %q is missing in %v", k, got)
			}
		}
	}
}

func TestTree_Since_SkipsWhatIsShared(t *testing.T) {
	var w Writer
	tree := New()
	for i := range 1000 {
		w.Put(&tree, fmt.Appendf(nil, "%04d", i), i)
	}
	w.Notify()
	old := tree
	w.Put(&tree, []byte("0500"), "new")
	w.Notify()
	if got := slices.Collect(tree.Since(old)); !slices.Equal(got, []any{"new"}) {
		t.Errorf("got %d values, want only the new one", len(got))
	}
}
