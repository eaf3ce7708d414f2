package hostdns

import (
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/host/sockets"
	plaintext "berth/internal/text/plain"
)

// hostFacts are what is known of the host's resolver.
type hostFacts struct {
	entry   entry  // the file or link at /etc/resolv.conf
	stub    stub   // its content; through a link, that of the target
	owner   string // the mode for the program that writes the file
	why     string // how that program was recognised
	docker0 netip.Addr
}

// look collects the facts; it changes nothing.
func (h *Host) look() (*hostFacts, error) {
	f := new(hostFacts)
	var err error
	if f.entry, err = readEntry(h.path(resolvConf)); err != nil {
		return nil, fmt.Errorf("look at %s: %w", resolvConf, err)
	}
	f.stub = readStub(h.follow(resolvConf))
	f.owner, f.why = h.owner(f)
	f.docker0 = h.docker0()
	return f, nil
}

// docker0 returns the address of Docker's default bridge, if there is one. After a rollback it has OwnAddr too.
func (h *Host) docker0() (ip netip.Addr) {
	for _, a := range h.addrs() {
		if a.Addr.Is4() && a.Interface == "docker0" && a.Addr != OwnAddr {
			ip = a.Addr
		}
	}
	return ip
}

// follow resolves a symbolic link below Root, where an absolute target is below Root, too.
func (h *Host) follow(name string) string {
	for range 8 {
		target, err := os.Readlink(h.path(name))
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(name), target)
		}
		name = target
	}
	return h.path(name)
}

// stubListener is the address of systemd-resolved.
var stubListener = netip.MustParseAddr("127.0.0.53")

// owner finds out which program writes resolv.conf, by the target of a link and by the content.
func (h *Host) owner(f *hostFacts) (mode, why string) {
	target := f.entry.Target
	link := func(part string) bool { return f.entry.Kind == symlink && strings.Contains(target, part) }
	comment := strings.ToLower(f.stub.comment)
	switch {
	case link("systemd/resolve/"):
		return Resolved, "it is a link to " + target
	case link("NetworkManager/"):
		return NetworkManager, "it is a link to " + target
	case link("resolvconf/"):
		return ResolvConf, "it is a link to " + target
	case slices.Contains(f.stub.servers, stubListener) && h.runner().Has("resolvectl"):
		return Resolved, "it names 127.0.0.53, the listener of systemd-resolved"
	case strings.Contains(comment, "networkmanager"):
		return NetworkManager, "its first comment names NetworkManager"
	case strings.Contains(comment, "resolvconf") && h.runner().Has("resolvconf"):
		return ResolvConf, "its first comment names resolvconf"
	case f.entry.Kind == absent:
		return ResolvConfFile, "there is none"
	case f.entry.Kind == symlink:
		return ResolvConfFile, "it is a link to " + target + ", which no known program writes"
	}
	return ResolvConfFile, "it is a plain file"
}

// musl tells whether the programs of this host use musl.
func (h *Host) musl() bool {
	musl, _ := filepath.Glob(h.path("/lib/ld-musl-*"))
	glibc, _ := filepath.Glob(h.path("/lib*/ld*linux*"))
	return len(musl) > 0 && len(glibc) == 0
}

// exists tells whether there is something at name.
func (h *Host) exists(name string) bool {
	_, err := os.Stat(h.path(name))
	return err == nil
}

func isDir(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.IsDir()
}

const (
	modeFile   fs.FileMode = 0o644
	modeScript fs.FileMode = 0o755
)

// isBerth tells whether a process is an agent: it runs this program, or has one of berth's names.
func (h *Host) isBerth(p sockets.Process) bool {
	self, _ := os.Readlink(h.path("/proc/self/exe"))
	return self != "" && p.Exe == self || strings.HasPrefix(p.Name, "berth") || p.Name == "registrator"
}

// berthAt tells whether berth answers at ip.
func (h *Host) berthAt(list []sockets.Socket, ip netip.Addr) bool {
	return slices.ContainsFunc(list, func(s sockets.Socket) bool {
		return answers(s, netip.AddrPortFrom(ip, h.port())) && slices.ContainsFunc(s.Owners, h.isBerth)
	})
}

// foreign finds the socket of another program that answers at addr.
func (h *Host) foreign(list []sockets.Socket, addr netip.AddrPort) (s sockets.Socket, ok bool) {
	for _, s := range list {
		if answers(s, addr) && len(s.Owners) > 0 && !slices.ContainsFunc(s.Owners, h.isBerth) {
			return s, true
		}
	}
	return s, false
}

// answers tells whether a question to addr arrives at s.
func answers(s sockets.Socket, addr netip.AddrPort) bool {
	if s.Addr.Port() != addr.Port() {
		return false
	}
	ip := s.Addr.Addr()
	return ip == addr.Addr() || ip.IsUnspecified() && (ip.Is6() || addr.Addr().Is4())
}

func ownersOf(s sockets.Socket) string {
	if len(s.Owners) == 0 {
		return "a process that is not visible from here (another container or user)"
	}
	return strings.Join(plaintext.Each(s.Owners, sockets.Process.String), ", ")
}
