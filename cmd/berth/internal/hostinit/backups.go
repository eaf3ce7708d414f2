package hostinit

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/internal/datadir"
)

const backupKey = "backup.directory"

// withBackups turns a server's backups on, unless the operator has chosen a directory or none. It takes that back on a
// client, which would warn of the setting.
func (h *host) withBackups(f conffile.Text, server bool) conffile.Text {
	with := func(dir string) conffile.Text { return f.With("backup", map[string]string{"directory": dir}) }
	switch byInit := f == with(h.machine.backupDir) || f == with(h.backupsInData()); {
	case byInit && !server:
		return f.Without("backup")
	case !server, f.Has("backup"), h.choseBackups() && !h.file.Has("backup"): // else the choice was init's
		return f
	case !h.inData && h.mayWrite(h.machine.backupDir):
		return with(h.machine.backupDir)
	}
	return with(h.backupsInData())
}

// choseBackups reports whether backup.directory is set already, perhaps to nothing.
func (s *settings) choseBackups() bool { return slices.Contains(s.set, backupKey) }

// backupsInData is for an agent that enrols itself, as in a container, where nothing else persists. It is also the last
// resort on a host.
func (h *host) backupsInData() string {
	dir, _ := filepath.Abs(h.dataDir) // it fails only without a working directory
	return filepath.Join(dir, strings.TrimSuffix(datadir.Backups.Name, "/"))
}

// mayWrite reports whether dir is the agent's, or can be created.
func (h *host) mayWrite(dir string) bool {
	var info syscall.Stat_t
	if syscall.Stat(dir, &info) == nil && h.owner.UID != 0 && int(info.Uid) != h.owner.UID {
		return false
	}
	err := unix.Access(dir, unix.W_OK)
	for ; errors.Is(err, fs.ErrNotExist); err = unix.Access(dir, unix.W_OK) {
		dir = filepath.Dir(dir)
	}
	return err == nil
}

// backupDir is where the agent will save its backups, or "".
func (s *settings) backupDir(p *plan) string {
	if s.choseBackups() && s.cfg.Store.Server && p.cfg.Store.Server { // the plan may have init's value, which yields
		return s.cfg.Backup.Directory
	}
	return p.cfg.Backup.Directory
}

// makeBackupDir is for a host without the package: the agent may not create the directory, and the unit makes it
// writable only if it exists at the start.
func (t *transaction) makeBackupDir() error {
	if t.host.backupDir(t.plan) != t.host.machine.backupDir {
		return nil
	}
	return t.mkdir(t.host.machine.backupDir, t.host.owner.UID, 0o700)
}

// noteBackups is for a lone server, with whose disk all would be lost.
func (h *host) noteBackups(p *plan) {
	if dir := h.backupDir(p); dir != "" && h.status.Peers == 0 {
		h.say("This is the only server: copy its backups in %s off the host.", dir)
	}
}

// withRole makes the agent a server, with backups, or a client. A server that expects one starts a cluster.
func (h *host) withRole(f conffile.Text, server bool, expect int) conffile.Text {
	if h.cfg.Cluster.Bootstrap {
		f = f.With("bootstrap", false)
	}
	return h.withBackups(f.With("server", server).With("bootstrap_expect", expect), server)
}
