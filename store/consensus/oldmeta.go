package consensus

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/metadb"

	"berth/internal/datadir/disk"
)

// oldMeta is the file in which versions up to 0.1.0 have the list of the log's files, the term and the vote.
const oldMeta = metadb.FileName

// readOldMeta reads the facts of an older version, nil if there are none.
func readOldMeta(dir string) (*facts, error) {
	data, err := os.ReadFile(filepath.Join(dir, oldMeta))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return decodeOldMeta(data)
}

func decodeOldMeta(data []byte) (*facts, error) {
	file, err := openBolt(data)
	if err != nil {
		return nil, err
	}
	buckets, _, err := readBoltLeaf(file.page(file.root), metadb.MetaBucket, metadb.StableBucket)
	if err != nil {
		return nil, err
	}
	stable, err := file.bucket(buckets[metadb.StableBucket], keyTerm, keyVoteTerm, keyVoteCandidate)
	if err != nil {
		return nil, err
	}
	log, err := file.bucket(buckets[metadb.MetaBucket], metadb.MetaKey)
	if err != nil {
		return nil, err
	}
	f := &facts{Stable: stable}
	if list, ok := log[metadb.MetaKey]; ok {
		if err := json.Unmarshal(list, &f.Log); err != nil {
			return nil, fmt.Errorf("its list of the log's files: %w", err)
		}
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
