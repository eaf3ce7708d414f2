package datadir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	consul  = "Consul"
	unknown = "another program"
)

// hashed matches the names of the files in which Consul persists services and checks.
var hashed = strings.Repeat("[0-9a-f]", 32) + "*"

// consulFiles identify Consul's directory once berth is ruled out, which writes some of them too.
// A client may have nothing but serf's snapshot.
var consulFiles = []string{
	"raft/peers.info", "raft/raft.db", "server_metadata.json", "checkpoint-signature",
	"serf/*.snapshot", "services/" + hashed, "checks/" + hashed, "checks/state",
	"acl-tokens.json", "auto-config.json",
}

// otherPrograms are tried before Consul, because Nomad and Vault share file names with it.
var otherPrograms = []struct {
	name  string
	files []string
}{
	{"Nomad", []string{
		"server/raft/peers.info", "server/raft/raft.db", "client/state.db", "client/client-id",
		"serf/snapshot", // its directory "server"
	}},
	{"Vault", []string{"vault.db", "core/_keyring", "core/_seal-config"}},
	{"etcd", []string{"member/wal", "member/snap"}},
	{"Prometheus", []string{"chunks_head", "queries.active"}},
}

// directory is the path of an existing data directory.
type directory string

// owner names the program that the directory belongs to and a file that shows it. The name is ""
// if the directory is berth's, or has nothing that berth would overwrite.
func (d directory) owner(usesRaft bool) (program, evidence string) {
	if d.usedByBerth() {
		if usesRaft && d.onlyConsulSnapshots() {
			return consul, "raft/snapshots"
		}
		return "", ""
	}
	for _, p := range otherPrograms {
		if file := d.find(p.files...); file != "" {
			return p.name, file
		}
	}
	if file := d.find(consulFiles...); file != "" {
		return consul, file
	}
	// Consul lets only its own user into this directory.
	if _, err := os.ReadDir(d.join("serf")); errors.Is(err, fs.ErrPermission) {
		return consul, "serf"
	}
	// berth's lock holds a process ID, or zeros after a power cut.
	if strings.Trim(d.head("lock"), "0123456789 \n\x00") != "" {
		return unknown, "lock"
	}
	if file := d.find("raft/*.db", "raft/*.dat", "raft/*.log"); file != "" {
		return unknown, file
	}
	return "", ""
}

// usedByBerth reports whether any version of berth has started here. Version 0.1.0 also did so
// among Consul's files, and its data must stay in use.
func (d directory) usedByBerth() bool {
	if slices.ContainsFunc(specs, func(s *Spec) bool { return s.signature != "" && d.find(s.signature) != "" }) {
		return true
	}
	// The oldest store has no file of its own but the lock, which a backup may lack. Unlike Consul
	// it ends the node ID with a newline and writes no peers.info.
	return d.has("lock") && d.find("node-id", "serf") != "" ||
		d.has("raft/wal") && !d.has("raft/peers.info") && strings.HasSuffix(d.head("node-id"), "\n")
}

// onlyConsulSnapshots reports whether there are raft snapshots and all are Consul's. A berth
// server that was started here has failed on them, so the raft state is still Consul's.
// Consul's header is matched, not the absence of berth's: that could be corruption.
func (d directory) onlyConsulSnapshots() bool {
	const header = "\x81\xa9LastIndex" // msgpack
	snapshots := d.glob("raft/snapshots/*/state.bin")
	return len(snapshots) > 0 && !slices.ContainsFunc(snapshots, func(name string) bool {
		return !strings.HasPrefix(d.head(name), header)
	})
}

func (d directory) join(name string) string { return filepath.Join(string(d), name) }

// has counts a dangling link too: its target may be a disk that is not mounted.
func (d directory) has(name string) bool {
	_, err := os.Lstat(d.join(name))
	return err == nil
}

func (d directory) glob(pattern string) []string {
	names, _ := fs.Glob(os.DirFS(string(d)), pattern) // the patterns are well-formed
	return names
}

// find returns the first file that matches a pattern, or "".
func (d directory) find(patterns ...string) string {
	for _, pattern := range patterns {
		if names := d.glob(pattern); len(names) > 0 {
			return names[0]
		}
	}
	return ""
}

// head returns the first bytes of a file, or "" if it cannot be read.
func (d directory) head(name string) string {
	f, err := os.Open(d.join(name))
	if err != nil {
		return ""
	}
	defer f.Close()
	b, _ := io.ReadAll(io.LimitReader(f, 64))
	return string(b)
}
