package radix

import "slices"

// Writer changes trees. All changes of a tree and its copies must be made by one Writer, on one goroutine at a time.
//
// A Writer works in rounds. A node is copied at its first change in a round, and later changes in that round go into the copy. So
// other goroutines may read a tree only after the last change of a round. Notify and Discard end a round.
type Writer struct {
	ended    uint64   // number of rounds
	replaced []*Watch // of the nodes and values that were replaced since the last Notify
}

func (w *Writer) round() uint64 { return w.ended + 1 }

// Notify fires the watches for all changes so far.
func (w *Writer) Notify() {
	for _, watch := range w.replaced {
		watch.fire()
	}
	w.Discard()
}

// Discard forgets the changes since the last Notify. The caller goes back to the trees that it had then.
func (w *Writer) Discard() {
	clear(w.replaced)
	w.replaced = w.replaced[:0]
	w.ended++
}

// Freeze keeps b as it is now, so that the caller can change the tree while it goes through b.
func (w *Writer) Freeze(b Branch) {
	if b.top != nil && b.top.round == w.round() { // else no node below is of this round either
		w.ended++
	}
}

// own makes the node at a place one that may be changed.
func (w *Writer) own(at **node) *node {
	if n := *at; n.round != w.round() {
		w.replaced = append(w.replaced, &n.watch)
		*at = &node{part: n.part, firsts: n.firsts, children: slices.Clone(n.children), leaf: n.leaf, round: w.round()}
	}
	return *at
}

// Put sets the value of key, which must not be nil, and returns the value before.
func (w *Writer) Put(t *Tree, key []byte, value any) (old any) {
	n := w.own(&t.root)
	for ; len(key) > 0; key = key[len(n.part):] {
		i, found := n.place(key[0])
		if !found {
			n.add(i, &node{part: string(key), round: w.round()})
		}
		child := w.own(&n.children[i])
		if same := common(key, child.part); same < len(child.part) {
			fork := &node{part: string(key[:same]), round: w.round()}
			child.part = child.part[same:]
			fork.add(0, child)
			n.children[i] = fork
		}
		n = n.children[i]
	}
	return w.setLeaf(n, &leaf{value: value})
}

// Delete removes key and returns its value, nil when there was none.
func (w *Writer) Delete(t *Tree, key []byte) (old any) {
	if old, _ = t.Get(key); old != nil {
		w.delete(w.own(&t.root), key)
	}
	return old
}

// delete removes a key that is below n, and the nodes that are needless then.
func (w *Writer) delete(n *node, key []byte) {
	if len(key) == 0 {
		w.setLeaf(n, nil)
		return
	}
	i, _ := n.place(key[0])
	child := w.own(&n.children[i])
	w.delete(child, key[len(child.part):])
	switch {
	case child.leaf != nil:
	case len(child.children) == 0:
		n.flip(key[0])
		n.children = slices.Delete(n.children, i, i+1)
	case len(child.children) == 1:
		only := w.own(&child.children[0])
		only.part = child.part + only.part
		n.children[i] = only
	}
}

func (w *Writer) setLeaf(n *node, l *leaf) (old any) {
	if n.leaf != nil {
		old = n.leaf.value
		w.replaced = append(w.replaced, &n.leaf.watch)
	}
	n.leaf = l
	return old
}

func (n *node) add(i int, child *node) {
	n.flip(child.part[0])
	n.children = slices.Insert(n.children, i, child)
}

func (n *node) flip(first byte) { n.firsts[first/64] ^= 1 << (first % 64) }

// Fork returns a Writer for copies of another Writer's trees, which it leaves as they are. Its Notify must not be called:
// the watches are those of the originals.
func Fork() Writer { return Writer{ended: 1 << 63} } // no other Writer gets to these rounds
