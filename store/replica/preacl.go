package replica

import (
	"bytes"
	"slices"

	"berth"
	"berth/store/command"
	"berth/store/state"
)

// The only release that does not ask for packed frames has no ACLs, and its stream would fail at
// the first ACL record for good. It gets the catalog without them, but only while no rule is
// enforced: it would show everything to everybody.

const textPreACL = "this cluster enforces ACLs, which this agent's version of berth ignores: upgrade it"

func (f *Feed) enforcesACL() bool {
	mode := f.server.State().Read().ACLSettings().Mode
	return mode == berth.ACLAllow || mode == berth.ACLDeny
}

// withoutACL returns unpacked frames without the rows of access control.
func withoutACL(frames []byte) ([]byte, error) {
	var out bytes.Buffer
	var dec command.Decoder
	w := frameWriter{w: &out}
	for in := bytes.NewReader(frames); in.Len() > 0 && w.err == nil; {
		start := len(frames) - in.Len()
		kind, payload, _, err := readFrame(in, nil)
		if err != nil {
			return nil, err
		}
		switch kind {
		case frameRecords:
			var batch records
			w.err = dec.Value(payload, &batch)
			batch.Records = slices.DeleteFunc(batch.Records, func(r state.Record) bool {
				return r.Node == nil && r.Service == nil && r.Check == nil && r.Index == nil
			})
			w.send(kind, &batch)
		case frameDeltas:
			var batch deltas
			w.err = dec.Value(payload, &batch)
			batch.Deltas = slices.DeleteFunc(batch.Deltas, func(d state.Delta) bool {
				return d.Node == nil && d.Service == nil && d.Check == nil
			})
			batch.EntryHash = 0
			w.send(kind, &batch)
		case frameEnd:
			// Without the hash the agent takes a whole snapshot after its upgrade, instead of
			// resuming from a copy that lacks the tokens.
			var end endRecords
			w.err = dec.Value(payload, &end)
			end.EntryHash = 0
			w.send(kind, &end)
		default:
			w.write(frames[start : len(frames)-in.Len()])
		}
	}
	return out.Bytes(), w.err
}

// forPreACL converts frames for such a follower.
func (f *Feed) forPreACL(frames []byte) ([]byte, error) {
	if f.enforcesACL() {
		return nil, berth.Rejected(textPreACL)
	}
	frames, err := unpack(frames)
	if err != nil || f.server.State().Read().ACLIndex() == 0 {
		return frames, err
	}
	return withoutACL(frames)
}
