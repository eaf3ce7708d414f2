package lastaddr

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// raftServers returns the addresses in raft's configurations, the latest first. A server of 0.1.0
// that never met another agent has its address nowhere else. The log cannot be opened for this:
// that locks and migrates it, and needs the address.
func raftServers(dir string) (addrs []string) {
	for _, snapshot := range entries(filepath.Join(dir, "raft", "snapshots")) {
		var meta struct {
			Configuration struct{ Servers []struct{ Address string } }
		}
		data, _ := os.ReadFile(filepath.Join(snapshot, "meta.json"))
		_ = json.NewDecoder(bytes.NewReader(data)).Decode(&meta) // a checksum may follow
		for _, s := range meta.Configuration.Servers {
			addrs = append(addrs, s.Address)
		}
	}
	for _, segment := range entries(filepath.Join(dir, "raft", "wal")) {
		if f, err := os.Open(segment); err == nil {
			addrs = append(addrs, addressFields(f)...)
			f.Close()
		}
	}
	slices.Reverse(addrs)
	return addrs
}

func entries(dir string) (paths []string) {
	list, _ := os.ReadDir(dir)
	for _, e := range list {
		paths = append(paths, filepath.Join(dir, e.Name()))
	}
	return paths
}

// addressFields returns the short values with a port of all msgpack fields named Address.
func addressFields(segment io.Reader) (values []string) {
	const key, fixstr, maxFixstr = "Address", 0xa0, 31
	r := bufio.NewReaderSize(segment, 64<<10)
	for {
		if _, err := r.ReadSlice(fixstr + byte(len(key))); errors.Is(err, bufio.ErrBufferFull) {
			continue
		} else if err != nil {
			return values
		}
		next, _ := r.Peek(len(key) + 1 + maxFixstr)
		rest, ok := bytes.CutPrefix(next, []byte(key))
		if !ok || len(rest) == 0 {
			continue
		}
		if n := int(rest[0] - fixstr); n < len(rest) && bytes.ContainsRune(rest[1:1+n], ':') {
			values = append(values, string(rest[1:1+n]))
		}
	}
}
