package replica

import (
	"bytes"
	"errors"
	"io"

	"berth/internal/datadir"
	"berth/store/command"
	"berth/store/state"
)

// magic starts the replica's file; the digit is its format version.
var magic = datadir.Replica.Header()

func (v *version) encode() ([]byte, error) {
	out := bytes.NewBufferString(magic)
	w := frameWriter{w: out}
	w.snapshot(v.state, endRecords{EntryHash: v.entryHash})
	return out.Bytes(), w.err
}

// load restores the state from the frames in the file of the last run.
func (r *Replica) load(frames []byte) error {
	in := bytes.NewReader(frames)
	l := r.newLoader()
	for {
		kind, payload, _, err := readFrame(in, nil)
		if errors.Is(err, io.EOF) {
			return errors.New("it is cut short")
		}
		if err != nil {
			return err
		}
		switch kind {
		case frameRecords:
			if err := l.add(payload); err != nil {
				return err
			}
		case frameEnd:
			s, e, err := l.done(payload)
			if err != nil {
				return err
			}
			r.entryHash = e.EntryHash
			r.store.Store(s)
			r.filled.Store(true)
			if err := r.replayJournal(frames); err != nil {
				r.log.Warn("the last changes of the replica are lost, servers will send them again",
					"file", r.file+journalSuffix, "err", err)
			}
			return nil
		}
	}
}

// loader makes a state from the frames of a snapshot.
type loader struct {
	*state.Loader
	dec command.Decoder
}

func (r *Replica) newLoader() *loader { return &loader{Loader: state.NewLoader(r.committed)} }

func (l *loader) add(payload []byte) error {
	var batch records
	if err := l.dec.Value(payload, &batch); err != nil {
		return err
	}
	l.AddQueries(batch.Queries)
	for _, rec := range batch.Records {
		if rec == (state.Record{}) { // the decoder skips kinds of rows that it does not know
			return errors.New("it has a record of a newer version of berth: upgrade this agent")
		}
		if err := l.Add(rec); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) done(payload []byte) (*state.Store, *endRecords, error) {
	var e endRecords
	if err := l.dec.Value(payload, &e); err != nil {
		return nil, nil, err
	}
	if !e.HasQueries {
		l.DropQueries()
	}
	if !e.ExactIndexes {
		l.MarkIndexesRough()
	}
	return l.Done(e.Index), &e, nil
}
