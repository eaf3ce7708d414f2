package registrator

import (
	"bytes"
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

// syncEvery is the pause between syncs while changes keep coming.
const syncEvery = time.Hour

// ownedFile writes docker.json. While changes keep coming, it writes only the difference, to docker-recent.json and
// without a sync. A restart of the agent loses nothing of that, and the engine knows what a power cut loses.
type ownedFile struct {
	dir     string
	flaps   flap.Detector
	written []byte // what the two files amount to

	// These describe docker.json.
	containers map[string]ownedContainer
	sum        uint32
	syncedAt   time.Time
}

// recentFile is docker-recent.json.
type recentFile struct {
	Version uint64
	Sum     uint32          // of docker.json and Changes, so a torn or outdated file does not count
	Changes json.RawMessage // a difference
}

// difference is the state without the containers that are as in docker.json.
type difference struct {
	owned
	Removed []string `json:",omitempty"` // IDs of containers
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
		o.written, o.syncedAt = content, time.Now()
		o.containers, o.sum = f.Containers, crc32.ChecksumIEEE(content)
	}
	return err
}

func (o *ownedFile) writeRecent(f owned) error {
	d := difference{owned: f}
	d.Containers = maps.Clone(f.Containers)
	for id, old := range o.containers {
		if c, ok := f.Containers[id]; !ok {
			d.Removed = append(d.Removed, id)
		} else if reflect.DeepEqual(c, old) {
			delete(d.Containers, id)
		}
	}
	file := datadir.DockerRecent.In(o.dir)
	changes, _ := json.Marshal(d) // f was encoded before
	content, _ := json.Marshal(recentFile{file.Version, crc32.Update(o.sum, crc32.IEEETable, changes), changes})
	// One write in place, since ext4 flushes a file that is replaced or truncated. Spaces cover the rest of the last one.
	out, err := os.OpenFile(file.Path, os.O_CREATE|os.O_WRONLY, file.Mode)
	if err != nil {
		return err
	}
	defer out.Close()
	old, err := out.Stat()
	if err == nil {
		padding := bytes.Repeat([]byte(" "), max(0, int(old.Size())-len(content)))
		_, err = out.Write(append(content, padding...))
	}
	return err
}

// readOwned returns docker.json with the changes in docker-recent.json.
func readOwned(dir string, log *slog.Logger) (f owned, ok bool, err error) {
	var sum uint32
	ok, err = datadir.Docker.In(dir).Load(log, func(body []byte) error {
		sum = crc32.ChecksumIEEE(body)
		return json.Unmarshal(textfile.Plain(body), &f)
	})
	recent, _, _ := datadir.LoadJSON[recentFile](datadir.DockerRecent.In(dir), nil) // a power cut may have torn it
	var d difference
	d.Containers = maps.Clone(f.Containers) // decoding replaces the changed ones
	if crc32.Update(sum, crc32.IEEETable, recent.Changes) != recent.Sum || json.Unmarshal(recent.Changes, &d) != nil {
		return f, ok, err
	}
	for _, id := range d.Removed {
		delete(d.Containers, id)
	}
	return d.owned, ok, err
}
