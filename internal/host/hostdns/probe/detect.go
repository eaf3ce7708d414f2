// Package probe finds out what a host has: its resolver, its Docker engine and its DNS sockets. It changes nothing.
package probe

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/resolvconf"
)

// Facts are what is known of the host's resolver.
type Facts struct {
	Entry   hostfile.Entry  // the file or link at /etc/resolv.conf
	Conf    resolvconf.File // its content; through a link, that of the target
	Owner   string          // the mode for the program that writes the file
	Why     string          // how that program was recognised
	Docker0 netip.Addr
}

// Look collects the facts; it changes nothing.
func Look(h *hostdns.Host) (*Facts, error) {
	f := new(Facts)
	var err error
	if f.Entry, err = hostfile.Read(h.Path(hostdns.ResolvConfPath)); err != nil {
		return nil, fmt.Errorf("look at %s: %w", hostdns.ResolvConfPath, err)
	}
	f.Conf = resolvconf.Read(h.Follow(hostdns.ResolvConfPath))
	f.Owner, f.Why = ownerOf(h, f)
	if h.TailscaleHasMovedResolvConf() {
		f.Why = "Tailscale has moved it to " + hostdns.TailscaleBackup + ", and " + f.Why
	}
	f.Docker0 = h.Docker0()
	return f, nil
}

// ownerOf finds out which program writes resolv.conf, by the target of a link and by the content.
func ownerOf(h *hostdns.Host, f *Facts) (mode, why string) {
	target := f.Entry.Target
	link := func(part string) bool { return f.Entry.Kind == hostfile.Symlink && strings.Contains(target, part) }
	comment := strings.ToLower(f.Conf.Comment)
	switch {
	case link("systemd/resolve/"):
		return hostdns.Resolved, "it is a link to " + target
	case link("NetworkManager/"):
		return hostdns.NetworkManager, "it is a link to " + target
	case link("resolvconf/"):
		return hostdns.ResolvConf, "it is a link to " + target
	case slices.Contains(f.Conf.Servers, hostdns.StubListener) && h.Runner().Has("resolvectl"):
		return hostdns.Resolved, "it names 127.0.0.53, the listener of systemd-resolved"
	case strings.Contains(comment, "networkmanager"):
		return hostdns.NetworkManager, "its first comment names NetworkManager"
	case strings.Contains(comment, "resolvconf") && h.Runner().Has("resolvconf"):
		return hostdns.ResolvConf, "its first comment names resolvconf"
	case f.Entry.Kind == hostfile.Absent:
		return hostdns.ResolvConfFile, "there is none"
	case f.Entry.Kind == hostfile.Symlink:
		return hostdns.ResolvConfFile, "it is a link to " + target + ", which no known program writes"
	}
	return hostdns.ResolvConfFile, "it is a plain file"
}

// Musl tells whether the programs of this host use musl.
func Musl(h *hostdns.Host) bool {
	musl, _ := filepath.Glob(h.Path("/lib/ld-musl-*"))
	glibc, _ := filepath.Glob(h.Path("/lib*/ld*linux*"))
	return len(musl) > 0 && len(glibc) == 0
}

// ConfOf reads what an entry for resolv.conf has, or leads to.
func ConfOf(h *hostdns.Host, e hostfile.Entry) resolvconf.File {
	switch {
	case e.Kind != hostfile.Symlink:
		return resolvconf.Parse(e.Data)
	case strings.HasPrefix(e.Target, "/"):
		return resolvconf.Read(h.Follow(e.Target))
	}
	return resolvconf.Read(h.Follow("/etc/" + e.Target))
}
