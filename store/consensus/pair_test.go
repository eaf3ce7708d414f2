package consensus

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"berth/internal/testkit/testutil"
)

// caching is a disk that keeps writes in memory until a sync.
type caching struct {
	disk    []byte
	pending []pendingWrite
	off     bool // there is no power
	rnd     *rand.Rand
}

type pendingWrite struct {
	at int64
	b  []byte
}

func (c *caching) Name() string { return "disk" }

func (c *caching) ReadAt(b []byte, at int64) (int, error) { return copy(b, c.disk[at:]), nil }

func (c *caching) WriteAt(b []byte, at int64) (int, error) {
	c.pending = append(c.pending, pendingWrite{at, bytes.Clone(b)})
	return len(b), nil
}

// Sync writes what is pending. Without power some of that has reached the disk, and half of the last write.
func (c *caching) Sync() error {
	for i, w := range c.pending {
		switch {
		case c.off && i == len(c.pending)-1:
			copy(c.disk[w.at:], w.b[:len(w.b)/2])
		case !c.off || c.rnd.IntN(2) == 0:
			copy(c.disk[w.at:], w.b)
		}
	}
	c.pending = nil
	if c.off {
		return errors.New("power cut")
	}
	return nil
}

// A vote that was kept is still there when the power fails while the next one is written.
func TestPair_PowerCut(t *testing.T) {
	rnd := testutil.Rand(t)
	for range 50 {
		c := &caching{disk: make([]byte, 256), rnd: rnd}
		p := pair{f: c, room: 128}
		value := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, 64) }
		last := rnd.IntN(5)
		for n := range last + 1 {
			testutil.NoError(t, p.store(value(n), true))
		}
		c.off = true
		if p.store(value(last+1), true) == nil {
			t.Fatal("a value was kept without power")
		}
		p = pair{f: c, room: 128}
		got, _, err := p.load()
		testutil.NoError(t, err)
		testutil.Equal(t, string(got), string(value(last)))
	}
}
