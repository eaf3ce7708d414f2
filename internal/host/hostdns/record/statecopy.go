package record

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/datadir/format"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/resolvconf"
)

// ErrUnreadable: there may be an installation, but this user cannot see its record.
var ErrUnreadable = errors.New("only root can read the record of this host's installation")

// Load returns ErrNotInstalled when there is no record.
func Load(h *hostdns.Host) (*Record, error) {
	r, err := Read(h.Path(hostdns.RecordFile))
	if err == nil && !copyIsNewer(h) || errors.Is(err, format.ErrNewer) {
		return r, err
	}
	if r, _ := FindCopy(h); r != nil {
		return r, nil
	}
	if err == nil {
		return r, nil
	}
	if !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	if _, forContainers := probe.ContainerDNS(h); forContainers || markedFiles(h) != nil {
		return nil, fmt.Errorf("%w: use sudo", ErrUnreadable)
	}
	return nil, hostdns.ErrNotInstalled
}

// copyIsNewer reports whether the record in the data directory is outdated, since Save writes the copy first. The agent's
// user can keep an earlier record of root's under another name, and put it back.
func copyIsNewer(h *hostdns.Host) bool {
	file, err := os.Lstat(h.Path(hostdns.RecordFile))
	itsCopy, err2 := os.Lstat(h.Path(hostdns.StateCopy))
	return err == nil && err2 == nil && itsCopy.ModTime().After(file.ModTime())
}

// FindCopy returns a copy of the record and its directory, or nil. An earlier release leaves the copy behind when it
// uninstalls, so one counts only while its changes are in force.
func FindCopy(h *hostdns.Host) (_ *Record, dir string) {
	moved, _ := filepath.Glob(h.Path(hostdns.MovedState)) // the pattern is valid
	for _, path := range append([]string{h.Path(hostdns.StateCopy)}, moved...) {
		if r, err := Read(path); err == nil && r.InForce(h) {
			return r, filepath.Dir(path)
		}
	}
	return nil, ""
}

// InForce reports whether any file still has what the installation has written.
func (r *Record) InForce(h *hostdns.Host) bool {
	return slices.ContainsFunc(r.Changes, func(c Change) bool { return inForce(h, c) })
}

func inForce(h *hostdns.Host, c Change) bool {
	if len(c.Pointers) == 0 {
		return c.Path != "" && isMarked(h, c.Path)
	}
	data, _ := os.ReadFile(h.Path(c.Path))
	_, changed, err := hostfile.Revert(data, c.Pointers)
	return err == nil && len(changed) == 0
}

// isMarked looks for the marker without its full stop, which the hook for dhclient lacks.
func isMarked(h *hostdns.Host, name string) bool {
	e, _ := hostfile.Read(h.Path(name))
	// Docker copies the host's comments into a container's resolv.conf, and users keep them when they edit one.
	if name == hostdns.ResolvConfPath && !slices.ContainsFunc(resolvconf.Parse(e.Data).Servers, h.MayHaveAddr) {
		return false
	}
	return bytes.Contains(e.Data, []byte(strings.TrimSuffix(hostdns.Marker, ".")))
}

// markedFiles lists the files of an installation, whether or not it has a record.
func markedFiles(h *hostdns.Host) (names []string) {
	for _, name := range append([]string{
		hostdns.ResolvConfPath, hostdns.DhclientHookFile, hostdns.ResolvedDropIn, hostdns.TrustAnchorFile,
		hostdns.LinkUnit, hostdns.LinkDropIn, hostdns.ManagerDropIn,
		hostdns.UpdateDir + "/berth", hostdns.ResolvconfDefaults, hostdns.ResolvconfTail, hostdns.OpenresolvHook, hostdns.OpenresolvConf,
		hostdns.ResolvconfHead, hostdns.ResolvconfLastHook, hostdns.UdhcpcConf, hostdns.UdhcpcHookFile,
		hostdns.StandbyUnit, hostdns.StandbyWanted, hostdns.DockerDropIn, hostdns.WatchUnit,
	}, hostdns.DhcpcdHookFiles...) {
		if isMarked(h, name) {
			names = append(names, name)
		}
	}
	return names
}

// CheckUnrecorded returns an error if files of an installation are left without a record.
func CheckUnrecorded(h *hostdns.Host) error {
	names := markedFiles(h)
	if names == nil {
		return nil
	}
	if slices.Equal(names, []string{hostdns.ResolvConfPath}) && h.TailscaleHasMovedResolvConf() {
		return fmt.Errorf("berth and Tailscale forward to each other, and no file names your site's DNS server any more. "+
			"Run `echo nameserver ADDRESS >%s` with that server, and `systemctl restart tailscaled`", hostdns.TailscaleBackup)
	}
	if _, ok := probe.ContainerDNS(h); ok {
		names = append(names, `"dns" of `+probe.DaemonJSON(h))
	}
	return fmt.Errorf("this host still resolves through berth, by an installation whose record is lost. Put %s back "+
		"from the former data directory, and run `berth host uninstall`. Or remove berth's lines and comment from %s, "+
		"and restart the programs that read them", hostdns.RecordFile, strings.Join(names, ", "))
}

// putBoth writes a file of the data directory, and first its copy.
func putBoth(h *hostdns.Host, name string, e, itsCopy hostfile.Entry) error {
	// Chmod, since root's umask may keep the agent out.
	err := errors.Join(h.MakeDir(name), h.MakeDir(hostdns.StateCopy), os.Chmod(h.Path(hostdns.CopyDir), 0o755))
	if err == nil {
		err = itsCopy.Put(filepath.Join(h.Path(hostdns.CopyDir), filepath.Base(name)))
	}
	if err != nil {
		return err
	}
	return e.Put(h.Path(name))
}

// RestoreState gives a new data directory the record and the upstreams of the host's installation.
func RestoreState(h *hostdns.Host) error {
	if _, err := os.Lstat(h.Path(hostdns.RecordFile)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	_, dir := FindCopy(h)
	if dir == "" && h.Exists(hostdns.StateCopy) && (markedFiles(h) != nil || probe.IsBlind(h)) {
		dir = h.Path(hostdns.CopyDir) // the agent cannot tell whether that record is in force, but needs its upstreams
	}
	if dir == "" {
		return nil
	}
	errs := []error{os.MkdirAll(filepath.Dir(h.Path(hostdns.RecordFile)), 0o700)}
	for _, name := range []string{hostdns.UpstreamsFile, hostdns.RecordFile} {
		from := filepath.Join(dir, filepath.Base(name))
		e, err := hostfile.Read(from)
		if errors.Is(err, fs.ErrPermission) {
			e, err = hostfile.Entry{Kind: hostfile.Symlink, Target: from}, nil
		}
		if err == nil {
			err = e.Put(h.Path(name))
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
