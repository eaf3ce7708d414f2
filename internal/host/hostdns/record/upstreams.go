package record

import (
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/resolvconf"
	"berth/internal/host/sockets"
)

// MissingUpstreams reports an upstreams file that links to a file which this process cannot see.
func MissingUpstreams(configured string) error {
	target, err := os.Readlink(hostdns.UpstreamsFile)
	if err != nil || UpstreamsFile(configured) != hostdns.ResolvConfPath {
		return nil
	}
	return errors.New("the host's upstreams are in " + target + ", which is missing: mount " +
		filepath.Dir(target) + " into the agent's container, or set recursors")
}

// SaveUpstreams writes the upstreams file and its copy.
func SaveUpstreams(h *hostdns.Host, e hostfile.Entry) error {
	return putBoth(h, hostdns.UpstreamsFile, e, e)
}

// UpstreamsEntry returns the upstreams file as root has written it, for saving it again.
func UpstreamsEntry(h *hostdns.Host) (hostfile.Entry, error) {
	if e, err := hostfile.Read(h.Path(UpstreamsPath(h))); err == nil && trusted(e) {
		return e, nil
	}
	return hostfile.Read(h.Path(hostdns.UpstreamsCopy))
}

// SavedUpstreams returns the servers of UpstreamsEntry.
func SavedUpstreams(h *hostdns.Host) resolvconf.File {
	e, _ := UpstreamsEntry(h) // an unreadable file names no server
	return probe.ConfOf(h, e)
}

// UpstreamsNow returns the file from which berth reads its upstreams unless it is configured otherwise, and the servers in
// that file. self are those that are berth itself.
func UpstreamsNow(h *hostdns.Host, f *probe.Facts, list []sockets.Socket) (file string, servers, self []netip.Addr) {
	file, conf := hostdns.ResolvConfPath, f.Conf
	if _, err := os.Lstat(h.Path(UpstreamsPath(h))); err == nil {
		file = hostdns.UpstreamsFile
		conf = resolvconf.Read(h.Follow(UpstreamsPath(h)))
	}
	for _, ip := range conf.Servers {
		switch {
		case slices.Contains(servers, ip) || slices.Contains(self, ip):
		case probe.BerthAt(h, list, ip):
			self = append(self, ip)
		default:
			servers = append(servers, ip)
		}
	}
	return file, servers, self
}

// UpstreamsFile is the file from which the agent reads its upstreams: the configured one, except while berth is the host's
// resolver. Then /etc/resolv.conf names only berth itself, and install has saved the upstreams in another file.
func UpstreamsFile(configured string) string { return UpstreamsBelow("", configured) }

func UpstreamsBelow(root, configured string) string {
	if configured != hostdns.ResolvConfPath {
		return configured
	}
	h := &hostdns.Host{Root: root}
	if _, err := os.Stat(h.Path(hostdns.UpstreamsFile)); err == nil {
		return h.Path(hostdns.UpstreamsFile)
	}
	return configured
}

// StandbyUpstreams is UpstreamsFile for a process that outlives the data directory.
func StandbyUpstreams() string {
	if _, err := os.Lstat(hostdns.UpstreamsCopy); err == nil {
		return hostdns.UpstreamsFile
	}
	return UpstreamsFile(hostdns.ResolvConfPath)
}

// UpstreamsOrCopy returns the file to read for a result of UpstreamsFile: its copy, if only that names a server.
func UpstreamsOrCopy(upstreams string) string {
	if upstreams == hostdns.UpstreamsFile {
		return UpstreamsPath(new(hostdns.Host))
	}
	return upstreams
}

// SearchFile is the file with the search list that belongs to a result of UpstreamsFile.
func SearchFile(upstreams string) string {
	if upstreams == hostdns.UpstreamsFile {
		return hostdns.ResolvConfPath
	}
	return upstreams
}

// BypassesResolved reports whether an agent with this result of UpstreamsFile does not go through
// the stub of systemd-resolved, which would route the domains of links.
func BypassesResolved(upstreams string) bool {
	return upstreams == hostdns.UpstreamsFile || upstreams == hostdns.ResolvedReal
}

// UpstreamsPath is the upstreams file, or its copy if that file is lost or corrupt, or this user may not read it.
func UpstreamsPath(h *hostdns.Host) string {
	hasServers := func(name string) bool { return len(resolvconf.Read(h.Follow(name)).Servers) > 0 }
	if _, err := os.Lstat(h.Path(hostdns.UpstreamsFile)); errors.Is(err, fs.ErrPermission) ||
		!hasServers(hostdns.UpstreamsFile) && hasServers(hostdns.UpstreamsCopy) {
		return hostdns.UpstreamsCopy
	}
	return hostdns.UpstreamsFile
}
