package fsm

import (
	"io"
	"slices"

	"berth/store/state"
)

// Rewrite copies a snapshot one row at a time, and gives the copy another index. Of the nodes, the roster, policies,
// tokens, ACL settings and indexes it copies those that keep accepts. It calls added, which may be nil, before the first
// index, for further rows. It does not check whether the result is a valid state.
func Rewrite(w io.Writer, r io.Reader, index uint64, keep func(state.Record) bool, added func() []state.Record) error {
	rr := newRecordReader(r)
	if _, err := rr.start(); err != nil {
		return err
	}
	rw := newRecordWriter(w, index)
	add := func() {
		if added != nil {
			rw.records(slices.Values(added()))
			added = nil
		}
	}
	err := rr.each(func(t byte, body []byte) error {
		if t == recIndex {
			add()
		}
		switch t {
		case recNode, recRoster, recPolicy, recToken, recACL, recIndex:
			rec, row := newRecord(t)
			if err := rr.dec.Value(body, row); err != nil || !keep(*rec) {
				return err
			}
		}
		rw.raw(t, body)
		return nil
	})
	if err != nil {
		return err
	}
	add()
	return rw.finish()
}
