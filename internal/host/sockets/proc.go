package sockets

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Socket is a socket that accepts connections (TCP) or takes datagrams from anybody (UDP).
type Socket struct {
	Network string // tcp or udp
	Addr    netip.AddrPort
	Owners  []Process // empty when the owner is not visible from here: it may be in another container, or of another user

	link   string // as in /proc/<pid>/fd
	byRoot bool   // root has created it
	drops  uint64 // datagrams that the kernel has dropped
}

// Process is one that has a socket open.
type Process struct {
	PID  int
	Name string // at most 15 bytes; longer names are cut by the kernel
	Exe  string // path of the program, or ""
}

func (p Process) String() string {
	if p.Name == "" {
		return fmt.Sprintf("pid %d", p.PID)
	}
	return fmt.Sprintf("%s (pid %d)", p.Name, p.PID)
}

// Listening lists the sockets on a port with their owners. Sockets with the same address and owners are listed once. root
// is the folder that has proc/; "" is this machine's.
func Listening(root string, port uint16) []Socket {
	udp, _ := read(root, "udp", port)
	tcp, _ := read(root, "tcp", port)
	all := append(udp, tcp...)
	findOwners(root, all)
	var out []Socket
	for _, s := range all {
		if !slices.ContainsFunc(out, func(o Socket) bool {
			return o.Network == s.Network && o.Addr == s.Addr && slices.Equal(o.Owners, s.Owners)
		}) {
			out = append(out, s)
		}
	}
	return out
}

// Holder names a process that keeps others from binding ip:port, as `name (pid N)`, or is "" when none is visible.
// network is tcp or udp.
func Holder(network, ip string, port int) string {
	want, _ := netip.ParseAddr(ip)
	var list []Socket
	// The kernel hands its table out in pages, and skips entries if sockets are closed between two of them.
	for try := 0; try < 5 && len(list) == 0; try++ {
		list, _ = bound(network, want, uint16(port))
	}
	findOwners("", list)
	for _, s := range list {
		if len(s.Owners) > 0 {
			return s.Owners[0].String()
		}
	}
	return ""
}

// bound are the sockets that keep others from binding ip:port. An invalid ip stands for all addresses. ok is as for read.
func bound(network string, ip netip.Addr, port uint16) (list []Socket, ok bool) {
	list, ok = read("", network, port)
	return slices.DeleteFunc(list, func(s Socket) bool {
		has := s.Addr.Addr()
		return ip.IsValid() && !ip.IsUnspecified() && !has.IsUnspecified() && has != ip.Unmap()
	}), ok
}

// read lists the sockets on some ports without their owners. ok is false when the system does not tell.
func read(root, network string, ports ...uint16) (list []Socket, ok bool) {
	for _, suffix := range []string{"", "6"} {
		b, err := os.ReadFile(filepath.Join(root, "/proc/net", network+suffix))
		if err != nil {
			continue // this host has no IPv6
		}
		ok = true
		for line := range strings.Lines(string(b)) {
			if s, ok := parseSocket(line, network); ok && slices.Contains(ports, s.Addr.Port()) {
				list = append(list, s)
			}
		}
	}
	return list, ok
}

// parseSocket reads a line of /proc/net/tcp or /proc/net/udp, see proc(5). ok is false for connected sockets.
func parseSocket(line, network string) (s Socket, ok bool) {
	const listening, unconnected = "0A", "07" // states of TCP and UDP
	f := strings.Fields(line)
	if len(f) < 10 || (network == "tcp" && f[3] != listening) || (network == "udp" && f[3] != unconnected) {
		return s, false
	}
	addr, ok := parseAddr(f[1])
	s = Socket{Network: network, Addr: addr, link: "socket:[" + f[9] + "]", byRoot: f[7] == "0"}
	if network == "udp" && len(f) > 12 {
		s.drops, _ = strconv.ParseUint(f[12], 10, 64)
	}
	return s, ok
}

// Drops is how many datagrams the kernel has dropped at the UDP sockets with these addresses.
func Drops(addrs map[netip.AddrPort]bool) (sum uint64) {
	var ports []uint16
	for addr := range addrs {
		ports = append(ports, addr.Port())
	}
	list, _ := read("", "udp", ports...)
	for _, s := range list {
		if addrs[s.Addr] {
			sum += s.drops
		}
	}
	return sum
}

// parseAddr reads an address such as 0100007F:0035. Its 32-bit words have the byte order of the machine.
func parseAddr(s string) (netip.AddrPort, bool) {
	host, port, _ := strings.Cut(s, ":")
	b, err := hex.DecodeString(host)
	n, perr := strconv.ParseUint(port, 16, 16)
	if err != nil || perr != nil || len(b)%4 != 0 {
		return netip.AddrPort{}, false
	}
	for i := 0; i < len(b); i += 4 {
		binary.BigEndian.PutUint32(b[i:], binary.NativeEndian.Uint32(b[i:]))
	}
	ip, ok := netip.AddrFromSlice(b)
	return netip.AddrPortFrom(ip.Unmap(), uint16(n)), ok
}

// findOwners searches the open files of all processes.
func findOwners(root string, list []Socket) {
	if len(list) == 0 {
		return
	}
	dirs, _ := filepath.Glob(filepath.Join(root, "/proc/[0-9]*"))
	for _, dir := range dirs {
		for _, link := range openFiles(dir) {
			for i := range list {
				if list[i].link != link {
					continue
				}
				if p := readProcess(dir); !slices.Contains(list[i].Owners, p) {
					list[i].Owners = append(list[i].Owners, p)
				}
			}
		}
	}
	// systemd holds copies of its services' sockets. It counts only for one that it has made for a
	// socket unit, and while no service has that.
	for i := range list {
		if s := &list[i]; !s.byRoot || len(s.Owners) > 1 {
			s.Owners = slices.DeleteFunc(s.Owners, func(p Process) bool { return p.PID == 1 && p.Name == "systemd" })
		}
	}
}

// openFiles are the links in the fd folder of a process.
func openFiles(dir string) (links []string) {
	files, _ := os.ReadDir(filepath.Join(dir, "fd"))
	for _, f := range files {
		if link, err := os.Readlink(filepath.Join(dir, "fd", f.Name())); err == nil {
			links = append(links, link)
		}
	}
	return links
}

func readProcess(dir string) Process {
	p := Process{}
	p.PID, _ = strconv.Atoi(filepath.Base(dir))
	name, _ := os.ReadFile(filepath.Join(dir, "comm"))
	p.Name = strings.TrimSpace(string(name))
	p.Exe, _ = os.Readlink(filepath.Join(dir, "exe"))
	return p
}
