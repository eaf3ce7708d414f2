package radix

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
)

// model is what a tree should have.
type model map[string]any

func (m model) below(prefix string) (values []any) {
	for _, k := range slices.Sorted(maps.Keys(m)) {
		if strings.HasPrefix(k, prefix) {
			values = append(values, m[k])
		}
	}
	return values
}

func (m model) longest(key string) any {
	for key != "" && m[key] == nil {
		key = key[:len(key)-1]
	}
	return m[key]
}

// keys are all with up to three of these bytes, which lie in different words of node.firsts.
var keys = func() []string {
	all := []string{""}
	for i := 0; len(all[i]) < 3; i++ {
		for _, b := range []string{"\x00", "a", "b", "\xff"} {
			all = append(all, all[i]+b)
		}
	}
	return all
}()

func hasFired(w *Watch) bool {
	select {
	case <-w.Changed():
		return true
	default:
		return false
	}
}

// compare wants tree to have was, and its watches to show the changes from was to now.
func compare(t *testing.T, tree Tree, was, now model) {
	t.Helper()
	for _, k := range keys {
		value, one := tree.Get([]byte(k))
		branch, all := tree.Below([]byte(k))
		values := slices.Collect(branch.Values)
		if value != was[k] || !slices.Equal(values, was.below(k)) || tree.Longest([]byte(k)) != was.longest(k) {
			t.Fatalf("%q has %v and below it %v, in %#v", k, value, values, was)
		}
		if value != now[k] && !hasFired(one) || !slices.Equal(values, now.below(k)) && !hasFired(all) {
			t.Fatalf("a reader of %q misses the change from %#v to %#v", k, was, now)
		}
		if value != nil && value == now[k] && hasFired(one) {
			t.Fatalf("a reader of %q is woken by another key", k)
		}
	}
}

// checkNewest wants no needless node, and no watch that has fired: its reader would never wait.
func checkNewest(t *testing.T, n *node) {
	t.Helper()
	if n.watch.ch.Load() == fired || n.part != "" && n.leaf == nil && len(n.children) < 2 {
		t.Fatalf("node %q is needless, or its watch has fired", n.part)
	}
	for _, child := range n.children {
		checkNewest(t, child)
	}
}

// FuzzTree takes two bytes for each step: what to do, and the key.
func FuzzTree(f *testing.F) {
	random := rand.NewChaCha8([32]byte{})
	for i := range 60 {
		steps := make([]byte, 10*i)
		_, _ = random.Read(steps)
		f.Add(steps)
	}
	f.Fuzz(func(t *testing.T, steps []byte) {
		var w Writer
		tree, now := New(), model{}
		snapshot, was := tree, model{}
		for i := 1; i < len(steps); i += 2 {
			k := keys[int(steps[i])%len(keys)]
			switch what := steps[i-1] % 16; {
			case what < 6:
				if old := w.Put(&tree, []byte(k), &k); old != now[k] {
					t.Fatalf("Put of %q returns %v", k, old)
				}
				now[k] = &k
			case what < 12:
				if old := w.Delete(&tree, []byte(k)); old != now[k] {
					t.Fatalf("Delete of %q returns %v", k, old)
				}
				delete(now, k)
			case what == 12:
				k = k[:min(len(k), 1)]
				branch, _ := tree.Below([]byte(k))
				w.Freeze(branch)
				for v := range branch.Values {
					w.Delete(&tree, []byte(*v.(*string)))
				}
				maps.DeleteFunc(now, func(key string, _ any) bool { return strings.HasPrefix(key, k) })
			case what == 13:
				w.Discard()
				tree, now = snapshot, maps.Clone(was)
			default:
				w.Notify()
				compare(t, snapshot, was, now)
				checkNewest(t, tree.root)
				snapshot, was = tree, maps.Clone(now)
			}
		}
		compare(t, tree, now, now)
	})
}

func TestWatch_ReadersThatComeDuringAChangeAreWoken(t *testing.T) {
	var w Writer
	tree := New()
	for i := range 2000 {
		snapshot := tree
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() {
				_, watch := snapshot.Get([]byte("key"))
				<-watch.Changed()
			})
		}
		w.Put(&tree, []byte("key"), i)
		w.Notify()
		readers.Wait()
	}
}
