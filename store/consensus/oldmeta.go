package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/hashicorp/raft-wal/metadb"

	"berth/internal/datadir/disk"
)

// oldMeta is the file in which versions up to 0.1.0 have the list of the log's files, the term and the vote.
const oldMeta = metadb.FileName

// maxStable is larger than a term or the name of a server.
const maxStable = 1 << 10

// readOldMeta reads the facts of an older version, nil if there are none.
func readOldMeta(dir string) (f *facts, err error) {
	if _, err := os.Stat(filepath.Join(dir, oldMeta)); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	// The library reads the file as memory, and panics or reads beyond the end when the file is damaged.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			f, err = nil, fmt.Errorf("it cannot be read: %v", p)
		}
	}()
	db := new(metadb.BoltMetaDB)
	defer db.Close()
	f = &facts{Stable: map[string][]byte{}}
	if f.Log, err = db.Load(dir); err != nil {
		return nil, err
	}
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand"} {
		v, err := db.GetStable([]byte(key))
		if err != nil {
			return nil, err
		}
		if len(v) > maxStable {
			return nil, fmt.Errorf("%s has %d bytes", key, len(v))
		}
		f.Stable[key] = v
	}
	return f, nil
}

const oldMetaNote = "A newer version of berth keeps this in the file ../record. Do not start an older version here: it would lose data.\n"

// retireOldMeta replaces the old file by a note, so that an older version refuses to start instead of working with an old
// list of files.
func retireOldMeta(dir string) error {
	name := filepath.Join(dir, oldMeta)
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == int64(len(oldMetaNote)) {
		return nil
	}
	if err == nil {
		err = disk.Replace(name, []byte(oldMetaNote), 0o600)
	}
	return err
}
