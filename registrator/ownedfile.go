package registrator

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/crc32"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"time"

	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/flap"
	"berth/internal/text/textfile"
)

const syncEvery = time.Hour // while changes keep coming

// ownedFile writes docker.json. While changes keep coming, it writes only the difference, to docker-recent.json and
// without a sync. A restart of the agent loses nothing of that, and the engine knows what a power cut loses.
type ownedFile struct {
	dir        string
	flaps      flap.Detector
	written    []byte                    // what the two files amount to
	size       int                       // of docker-recent.json
	containers map[string]ownedContainer // in docker.json
	sum        uint32                    // of docker.json
	syncedAt   time.Time
}

// recentFile is docker-recent.json.
type recentFile struct {
	Version uint64
	Sum     uint32          // of docker.json and Changes, so a torn or outdated file does not count
	Changes json.RawMessage // an owned without the unchanged containers; a removed one has no name
}

func (o *ownedFile) write(f owned, mustSync bool) error {
	content, err := json.Marshal(f)
	if err != nil || !mustSync && bytes.Equal(content, o.written) {
		return err
	}
	if o.flaps.Changed("") && !mustSync && time.Since(o.syncedAt) < syncEvery && o.writeRecent(f) == nil {
		o.written = content
		return nil
	}
	o.written, o.syncedAt = nil, time.Time{} // a write that fails may still replace the file
	err = datadir.Docker.In(o.dir).Write(content)
	if err == nil && os.Remove(datadir.DockerRecent.In(o.dir).Path) == nil {
		err = disk.SyncDir(o.dir) // its sum still fits if docker.json is the same as before
	}
	if err == nil {
		o.written, o.syncedAt, o.size = content, time.Now(), 0
		o.containers, o.sum = f.Containers, crc32.ChecksumIEEE(content)
	}
	return err
}

func (o *ownedFile) writeRecent(f owned) error {
	f.Containers = maps.Clone(f.Containers)
	for id, old := range o.containers {
		if c, ok := f.Containers[id]; !ok {
			f.Containers[id] = ownedContainer{}
		} else if reflect.DeepEqual(c, old) {
			delete(f.Containers, id)
		}
	}
	file := datadir.DockerRecent.In(o.dir)
	changes, _ := json.Marshal(f) // it was encoded before
	content, _ := json.Marshal(recentFile{file.Version, crc32.Update(o.sum, crc32.IEEETable, changes), changes})
	// One write in place, since ext4 flushes a file that is replaced or truncated. Spaces cover the rest of the last one.
	out, err := os.OpenFile(file.Path, os.O_CREATE|os.O_WRONLY, file.Mode)
	if err != nil {
		return err
	}
	o.size = max(o.size, len(content))
	_, err = out.Write(append(content, bytes.Repeat([]byte(" "), o.size-len(content))...))
	return cmp.Or(err, out.Close())
}

// readOwned returns docker.json with the changes in docker-recent.json.
func readOwned(dir string, log *slog.Logger) (f owned, ok bool, err error) {
	var sum uint32
	ok, err = datadir.Docker.In(dir).Load(log, func(body []byte) error {
		sum = crc32.ChecksumIEEE(body)
		return json.Unmarshal(textfile.Plain(body), &f)
	})
	recent, _, _ := datadir.LoadJSON[recentFile](datadir.DockerRecent.In(dir), nil) // a power cut may have torn it
	next := owned{Containers: maps.Clone(f.Containers)}                             // decoding replaces the changed ones
	if crc32.Update(sum, crc32.IEEETable, recent.Changes) == recent.Sum && json.Unmarshal(recent.Changes, &next) == nil {
		f = next
		maps.DeleteFunc(f.Containers, func(_ string, c ownedContainer) bool { return c.Name == "" })
	}
	return f, ok, err
}
