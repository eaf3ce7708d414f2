package hostdns

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/datadir/format"
)

// The record and the upstreams are in the agent's data directory, where earlier releases and the mounts of containers expect
// them. But several repairs move or empty that directory, and only root and the agent may enter it. So both have a copy.
const (
	copyDir       = "/var/lib/berth-host-dns"
	stateCopy     = copyDir + "/host-dns.json"
	upstreamsCopy = copyDir + "/host-upstreams.conf"
	// movedState finds the record of an earlier release, which made no copy, in a directory such as berth.lost.
	movedState = "/var/lib/berth?*/host-dns.json"
)

// marker is in each file that install writes, except daemon.json.
const marker = "# Written by `berth host install`."

// errRecordUnreadable: there may be an installation, but this user cannot see its record.
var errRecordUnreadable = errors.New("only root can read the record of this host's installation")

// loadRecord returns errNotInstalled when there is no record.
func (h *Host) loadRecord() (*record, error) {
	r, err := readRecord(h.path(stateFile))
	if err == nil || errors.Is(err, format.ErrNewer) {
		return r, err
	}
	if r, _ := h.findCopy(); r != nil {
		return r, nil
	}
	denied := errors.Is(err, fs.ErrPermission)
	if !denied && !errors.Is(err, errNotInstalled) {
		return nil, err
	}
	if _, forContainers := h.containerDNS(); denied && (forContainers || h.markedFiles() != nil) {
		return nil, fmt.Errorf("%w: use sudo", errRecordUnreadable)
	}
	return nil, errNotInstalled
}

// findCopy returns a copy of the record and its directory, or nil. An earlier release leaves the copy behind when it
// uninstalls, so one counts only while its changes are in force.
func (h *Host) findCopy() (_ *record, dir string) {
	moved, _ := filepath.Glob(h.path(movedState)) // the pattern is valid
	for _, path := range append([]string{h.path(stateCopy)}, moved...) {
		if r, err := readRecord(path); err == nil && slices.ContainsFunc(r.Changes, h.inForce) {
			return r, filepath.Dir(path)
		}
	}
	return nil, ""
}

func (h *Host) inForce(c change) bool {
	if len(c.Pointers) == 0 {
		return c.Path != "" && h.isMarked(c.Path)
	}
	data, _ := os.ReadFile(h.path(c.Path))
	_, changed, err := revert(data, c.Pointers)
	return err == nil && len(changed) == 0
}

// isMarked looks for the marker without its full stop, which the hook for dhclient lacks.
func (h *Host) isMarked(name string) bool {
	e, _ := readEntry(h.path(name))
	// Docker copies the host's comments into a container's resolv.conf, and users keep them when they edit one.
	if name == resolvConf && !slices.ContainsFunc(parseStub(e.Data).servers, h.hasAddr) {
		return false
	}
	return bytes.Contains(e.Data, []byte(strings.TrimSuffix(marker, ".")))
}

// markedFiles lists the files of an installation, whether or not it has a record.
func (h *Host) markedFiles() (names []string) {
	for _, name := range []string{
		resolvConf, dhclientHookFile, resolvedDropIn, trustAnchorFile, linkUnit, linkDropIn, managerDropIn,
		updateDir + "/berth", resolvconfDefaults, resolvconfTail, openresolvHook, openresolvConf,
		standbyUnit, standbyWanted, dockerDropIn,
	} {
		if h.isMarked(name) {
			names = append(names, name)
		}
	}
	return names
}

// hasAddr reports whether berth could be at ip. Two loopback addresses belong to resolved and to Docker.
func (h *Host) hasAddr(ip netip.Addr) bool {
	return ip.IsLoopback() && ip != stubListener && ip != embeddedDNS ||
		slices.ContainsFunc(h.addrs(), func(a Address) bool { return a.Addr == ip })
}

// checkUnrecorded returns an error if files of an installation are left without a record.
func (h *Host) checkUnrecorded() error {
	names := h.markedFiles()
	if names == nil {
		return nil
	}
	if _, ok := h.containerDNS(); ok {
		names = append(names, `"dns" of `+daemonJSON)
	}
	return fmt.Errorf("this host still resolves through berth, by an installation whose record is lost. Put %s back "+
		"from the former data directory, and run `berth host uninstall`. Or remove berth's lines and comment from %s, "+
		"and restart the programs that read them", stateFile, strings.Join(names, ", "))
}

// putWithCopy writes a file of the data directory, and first its copy.
func (h *Host) putWithCopy(e entry, name string) error {
	// Chmod, since root's umask may keep the agent out.
	err := errors.Join(h.makeDir(name), h.makeDir(stateCopy), os.Chmod(h.path(copyDir), 0o755))
	if err == nil {
		err = e.put(filepath.Join(h.path(copyDir), filepath.Base(name)))
	}
	if err != nil {
		return err
	}
	return e.put(h.path(name))
}

// upstreamsPath is the upstreams file, or its copy if that file is lost or corrupt, or this user may not read it.
func (h *Host) upstreamsPath() string {
	hasServers := func(name string) bool { return len(readStub(h.follow(name)).servers) > 0 }
	if _, err := os.Lstat(h.path(upstreamsFile)); errors.Is(err, fs.ErrPermission) || !hasServers(upstreamsFile) && hasServers(upstreamsCopy) {
		return upstreamsCopy
	}
	return upstreamsFile
}

// RestoreState gives a new data directory the record and the upstreams of the host's installation.
func (h *Host) RestoreState() error {
	if _, err := os.Lstat(h.path(stateFile)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	_, dir := h.findCopy()
	if dir == "" && h.exists(stateCopy) && (h.markedFiles() != nil || h.isBlind()) {
		dir = h.path(copyDir) // the agent cannot tell whether that record is in force, but needs its upstreams
	}
	if dir == "" {
		return nil
	}
	errs := []error{os.MkdirAll(filepath.Dir(h.path(stateFile)), 0o700)}
	for _, name := range []string{upstreamsFile, stateFile} {
		from := filepath.Join(dir, filepath.Base(name))
		e, err := readEntry(from)
		if errors.Is(err, fs.ErrPermission) {
			e, err = entry{Kind: symlink, Target: from}, nil
		}
		if err == nil {
			err = e.put(h.path(name))
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
