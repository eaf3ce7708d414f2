package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"berth/internal/datadir/sealed"
	"berth/store/command"
	"berth/store/state"
)

// magic starts the replica's file; the digit is its format version.
const magic = "berthrep1\n"

func (v *version) encode() ([]byte, error) {
	out := bytes.NewBufferString(magic)
	w := frameWriter{w: out}
	w.snapshot(v.state, endRecords{EntryHash: v.entryHash})
	return out.Bytes(), w.err
}

// load reads the file of the last run, if there is one.
func (r *Replica) load() error {
	if r.file == "" {
		return nil
	}
	b, err := sealed.Read(r.file, r.log)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	frames, ok := bytes.CutPrefix(b, []byte(magic))
	if !ok {
		return unknownFormat(b)
	}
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
			if err := r.replayJournal(b); err != nil {
				r.log.Warn("the last changes of the replica are lost, servers will send them again",
					"file", r.file+journalSuffix, "err", err)
			}
			return nil
		}
	}
}

// unknownFormat explains a file that does not begin with magic.
func unknownFormat(content []byte) error {
	var version int
	_, err := fmt.Fscanf(bytes.NewReader(content), "berthrep%d\n", &version)
	if err != nil || version <= 1 {
		return errors.New("it is not a replica file")
	}
	return fmt.Errorf("it has format %d, of a newer version of berth: "+
		"the servers will send a new copy", version)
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
	return l.Done(e.Index), &e, nil
}
