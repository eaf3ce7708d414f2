// Package radix has the ordered maps of which the state's tables are made.
//
// A Writer never changes a tree that it did not make: it copies the nodes on the way to a key. So a copy of a Tree is a
// snapshot, and any number of goroutines can read it without a lock. Each read returns a Watch for its result.
package radix

import (
	"iter"
	"math/bits"
	"sync/atomic"
)

// Tree maps keys to values, in the byte order of the keys. Make it with New.
type Tree struct{ root *node }

// New returns an empty tree.
func New() Tree { return Tree{&node{}} }

// node stands for all keys that begin with the parts from the root down to it. Except for the root, a node has a value or at
// least two children.
type node struct {
	part     string
	firsts   [4]uint64 // one bit for the first byte of each child's part
	children []*node   // in the order of these bytes
	leaf     *leaf     // of the key that ends here, or nil
	round    uint64    // see Writer
	watch    Watch     // for all keys below
}

// leaf is shared by the copies of a node, so that a change of a longer key does not fire its watch.
type leaf struct {
	value any
	watch Watch
}

// place is the index of the child whose part begins with b, or where such a child belongs.
func (n *node) place(b byte) (i int, found bool) {
	word, bit := n.firsts[b/64], uint64(1)<<(b%64)
	for _, lower := range n.firsts[:b/64] {
		i += bits.OnesCount64(lower)
	}
	return i + bits.OnesCount64(word&(bit-1)), word&bit != 0
}

// common is the length of the longest prefix of both.
func common(key []byte, part string) (n int) {
	for n < len(key) && n < len(part) && key[n] == part[n] {
		n++
	}
	return n
}

// find follows key as far as the tree has it. below tells that n's keys are those that begin with key, exact that key ends
// where n ends. Put replaces n when it adds a key with this prefix.
func (t Tree) find(key []byte) (n *node, below, exact bool) {
	for n = t.root; len(key) > 0; key = key[len(n.part):] {
		i, found := n.place(key[0])
		if !found {
			return n, false, false
		}
		n = n.children[i]
		if same := common(key, n.part); same < len(n.part) {
			return n, same == len(key), false
		}
	}
	return n, true, true
}

// Get returns the value of key, nil when there is none.
func (t Tree) Get(key []byte) (any, *Watch) {
	n, _, exact := t.find(key)
	if !exact || n.leaf == nil {
		return nil, &n.watch
	}
	return n.leaf.value, &n.leaf.watch
}

// Longest returns the value of the longest key with which key begins, nil when there is none.
func (t Tree) Longest(key []byte) (value any) {
	for n := t.root; common(key, n.part) == len(n.part); {
		if n.leaf != nil {
			value = n.leaf.value
		}
		if key = key[len(n.part):]; len(key) == 0 {
			break
		}
		i, found := n.place(key[0])
		if !found {
			break
		}
		n = n.children[i]
	}
	return value
}

// Branch is the part of a tree whose keys have one prefix.
type Branch struct{ top *node }

// Below returns the keys that begin with prefix.
func (t Tree) Below(prefix []byte) (Branch, *Watch) {
	n, below, _ := t.find(prefix)
	if !below {
		return Branch{}, &n.watch
	}
	return Branch{n}, &n.watch
}

// Values yields the values in the order of their keys.
func (b Branch) Values(yield func(any) bool) {
	if b.top != nil {
		b.top.walk(yield)
	}
}

func (n *node) walk(yield func(any) bool) bool {
	if n.leaf != nil && !yield(n.leaf.value) {
		return false
	}
	for _, child := range n.children {
		if !child.walk(yield) {
			return false
		}
	}
	return true
}

// Since yields, in key order, the values that were put after old was a copy of t. It also yields some older values next to
// them, but skips every subtree that the two trees share. old is from the end of a round, see Writer.
func (t Tree) Since(old Tree) iter.Seq[any] {
	return func(yield func(any) bool) { t.root.walkAfter(old.root.round, yield) }
}

// walkAfter relies on a change copying the whole path to its key: no node is of a later round than its parent.
func (n *node) walkAfter(round uint64, yield func(any) bool) bool {
	if n.round <= round {
		return true
	}
	if n.leaf != nil && !yield(n.leaf.value) {
		return false
	}
	for _, child := range n.children {
		if !child.walkAfter(round, yield) {
			return false
		}
	}
	return true
}

// Watch tells when the result of a read has changed. It may also fire for a change of a neighbouring key, except when Get
// has found a value. Few results are watched, so the channel is made only when a reader asks for it.
type Watch struct{ ch atomic.Pointer[chan struct{}] }

// fired is the channel of all watches that have fired.
var fired = func() *chan struct{} {
	ch := make(chan struct{})
	close(ch)
	return &ch
}()

// Changed returns a channel that `Writer.Notify` closes, or has closed already.
func (w *Watch) Changed() <-chan struct{} {
	if w.ch.Load() == nil {
		ch := make(chan struct{})
		w.ch.CompareAndSwap(nil, &ch)
	}
	return *w.ch.Load()
}

func (w *Watch) fire() {
	if ch := w.ch.Swap(fired); ch != nil && ch != fired {
		close(*ch)
	}
}
