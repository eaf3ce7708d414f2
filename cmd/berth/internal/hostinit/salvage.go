package hostinit

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"

	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store"
)

// abandoned is the part of a plan that gives up a raft log which the next cluster does not continue.
type abandoned struct {
	since uint64 // the last index that the next cluster has too
	saved recovery.Salvage
	err   error // why nothing is saved
}

func (h *host) hasRaft() bool { return exists(filepath.Join(h.dataDir, datadir.Raft.Name)) }

// announce says what this server is about to set aside. It reports whether that may be anything which other lacks.
func (h *host) announce(ctx context.Context, a *abandoned, other string) (loses bool) {
	writes, err := h.writesSince(ctx, a.since)
	switch {
	case err != nil: // as from an agent of 0.4.0, or corrupt files
		h.say("This server may have writes that %s lacks. Its data is moved aside, in %s.", other, h.dataDir)
	case len(writes) > 0:
		h.say("This server has data that %s lacks: %v. It is moved aside, and saved in %s.", other, writes, h.dataDir)
	}
	return err != nil || len(writes) > 0
}

func (h *host) writesSince(ctx context.Context, since uint64) (writes recovery.Writes, err error) {
	if h.running {
		query := client.Query("since", strconv.FormatUint(since, 10))
		err = h.socket(enroll.AdminSocket).Get(ctx, recovery.PathWrites, query, &writes)
		return writes, err
	}
	root, err := os.OpenRoot(h.dataDir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	found, err := h.readRaft(root, ".", since)
	return found.Writes, err
}

// readRaft works on a copy outside the data directory, because root follows no path that the agent's user controls.
func (h *host) readRaft(root *os.Root, dir string, since uint64) (recovery.Salvage, error) {
	raft, err := fs.Sub(root.FS(), path.Join(dir, datadir.Raft.Name))
	if err != nil {
		return recovery.Salvage{}, err
	}
	cfg := h.cfg.Store
	cfg.DataDir = h.confDir
	return store.Salvage(cfg, raft, since)
}

// salvage exports the log that was moved aside. Any earlier export would miss the writes of the agent's last moments.
func (t *transaction) salvage() error {
	root, err := os.OpenRoot(t.dataDir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	a := t.abandons
	if a.saved, err = t.readRaft(root, t.data.aside, a.since); err != nil {
		return err
	}
	for name, content := range a.saved.Files {
		if err := t.owner.create(root, path.Join(t.data.aside, name), content); err != nil {
			return err
		}
	}
	return nil
}

// noteSalvage names the files of salvage.
func (h *host) noteSalvage(p *plan) {
	a := p.abandons
	if a == nil {
		return
	}
	if a.err != nil {
		h.say("Warning: the keys in those files could not be exported: %v. Keep the files: \"A server has set writes "+
			"aside\" in docs/recovery.md shows how to read them.", a.err)
		return
	}
	file := func(name string) string { return filepath.Join(h.dataDir, p.data.aside, name) }
	if a.saved.Files[recovery.NewKeysFile] != nil {
		h.say("To add the keys that only this server's side has written, run this on a server. It overwrites those that "+
			"both sides have changed.\n\n  berth kv import @%s\n", plain.Shell(file(recovery.NewKeysFile)))
	}
	if a.saved.Files[recovery.AllKeysFile] != nil {
		h.say("All its former keys are in %s", file(recovery.AllKeysFile))
	}
	if a.saved.Files[recovery.SnapshotFile] != nil {
		h.say("A snapshot of all its former data is %s", file(recovery.SnapshotFile))
	}
}
