package image

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"berth/internal/datadir"
)

// User is who runs a command.
type User struct{ UID, GID int }

// consulUser has the IDs of Consul's image, so that both can use one volume.
var consulUser = User{100, 1000}

// Prepare does what Consul's entrypoint does before it starts a command: it stores
// CONSUL_LOCAL_CONFIG, hands the directories to the user consul, and becomes that user. It reports
// whether the user has changed. dataDir returns the agent's data directory, or "".
func (m *Image) Prepare(c Command, dataDir func() string) (changed bool, err error) {
	if !m.DropIn || !c.Consul || !c.Unprivileged && !c.Foreign {
		return false, nil
	}
	m.writeLocalConfig()
	_, disabled := m.lookupEnv("CONSUL_DISABLE_PERM_MGMT")
	if disabled || !c.Unprivileged || os.Getuid() != 0 {
		return false, nil
	}
	dir := dataDir()
	u, err := m.chooseUser(dir)
	if err != nil || u.UID == 0 {
		return false, err
	}
	m.handOver(u, dir)
	if err := become(u); err != nil {
		return false, fmt.Errorf("cannot become user %d:%d: %w: add the capabilities SETUID and "+
			"SETGID, or set `user:` or CONSUL_DISABLE_PERM_MGMT", u.UID, u.GID, err)
	}
	return true, nil
}

// chooseUser returns the user of CONSUL_UID and CONSUL_GID, else the owner of the data that berth
// has written before, perhaps in the other image, else the user consul.
func (m *Image) chooseUser(dataDir string) (User, error) {
	u := consulUser
	if dataDir != "" {
		// Consul has no such file.
		if info, err := os.Lstat(filepath.Join(datadir.Current(dataDir), datadir.Lock.Name)); err == nil {
			u = owner(info)
		}
	}
	var errs [2]error
	u.UID, errs[0] = m.id("CONSUL_UID", u.UID)
	u.GID, errs[1] = m.id("CONSUL_GID", u.GID)
	return u, errors.Join(errs[:]...)
}

// id returns the number or name in a variable as a number.
func (m *Image) id(variable string, unset int) (int, error) {
	text := m.getenv(variable)
	if text == "" {
		return unset, nil
	}
	if u, err := user.Lookup(text); err == nil && variable == "CONSUL_UID" {
		text = u.Uid
	} else if g, err := user.LookupGroup(text); err == nil && variable == "CONSUL_GID" {
		text = g.Gid
	}
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%s: %q is no ID: use a number such as %d", variable, text, unset)
	}
	return int(id), nil
}

func owner(info fs.FileInfo) User {
	stat := info.Sys().(*syscall.Stat_t)
	return User{int(stat.Uid), int(stat.Gid)}
}

// handOver makes u the owner of the directories that it cannot use otherwise, but of none of their
// files. It ignores failures, as on a read-only mount: the agent names what it then cannot open.
func (m *Image) handOver(u User, dataDir string) {
	const read, write = 0o5, 0o7
	grant := func(dir string, access fs.FileMode) {
		if info, err := os.Stat(dir); err == nil && !u.may(info, access) {
			_ = os.Chown(dir, u.UID, u.GID)
		}
	}
	grant(m.configDir(), read)
	standard, _ := m.standardDataDir()
	for _, dir := range []string{standard, dataDir} {
		if dir == "" {
			continue
		}
		_ = os.MkdirAll(dir, 0o755)
		// A mistyped data_dir must not give away a directory of the system or of another program.
		entries, _ := os.ReadDir(dir)
		inConsul := within(dir, m.root+"/consul")
		if dir == standard || inConsul || len(entries) == 0 || hasData(dir) {
			grant(dir, write)
		}
	}
}

// may reports whether a file's mode gives u the access, a sum of 4, 2 and 1.
func (u User) may(info fs.FileInfo, access fs.FileMode) bool {
	switch o := owner(info); {
	case o.UID == u.UID:
		access <<= 6
	case o.GID == u.GID:
		access <<= 3
	}
	return info.Mode()&access == access
}

// become changes the user of all threads. Groups of `group_add` stay; root's own ones, which have
// low numbers, do not.
func become(u User) error {
	groups, err := os.Getgroups()
	if err != nil {
		return err
	}
	groups = slices.DeleteFunc(groups, func(gid int) bool { return gid < 100 })
	if err := syscall.Setgroups(append(groups, u.GID)); err != nil {
		return err
	}
	if err := syscall.Setgid(u.GID); err != nil {
		return err
	}
	return syscall.Setuid(u.UID)
}
