package dnsport

import (
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/datadir/disk"
	"berth/internal/datadir/format"
	"berth/internal/host/sockets"
)

// scope is the role of an address. Addresses change, and the other program follows them.
type scope string

const (
	loopback   scope = "loopback"
	bridge     scope = "bridge"
	advertised scope = "advertised"
	everywhere scope = "all"
)

var scopeNames = map[scope]string{
	loopback: "127.0.0.1 and ::1", bridge: "docker0",
	advertised: "the advertise address", everywhere: "this host",
}

// holders names the program that has held the port in a scope.
type holders map[scope]string

const unknownProgram = "another program"

// classify finds the scopes that other programs' sockets occupy. Those at addresses that the agent
// does not want, such as systemd-resolved's and libvirt's, occupy none.
func classify(others []sockets.Socket, scopes map[netip.Addr]scope) holders {
	// A program on loopback and on another interface probably binds whatever interfaces it finds at
	// its next start, as dnsmasq does with bind-interfaces, and fails if one is taken.
	spreads := func(s sockets.Socket) bool {
		var local, external bool
		for _, o := range others {
			if ip := o.Addr.Addr(); slices.Equal(o.Owners, s.Owners) {
				local = local || scopes[ip] == loopback
				external = external || !ip.IsLoopback() && (len(o.Owners) > 0 || scopes[ip] != "")
			}
		}
		return local && external
	}
	seen := holders{}
	for _, s := range others {
		if ip := s.Addr.Addr(); ip.IsUnspecified() || spreads(s) {
			seen[everywhere] = programOf(s)
		} else if scopes[ip] != "" {
			seen[scopes[ip]] = programOf(s)
		}
	}
	return seen
}

func programOf(s sockets.Socket) string {
	if len(s.Owners) == 0 || s.Owners[0].Name == "" {
		return unknownProgram
	}
	name := strings.Join(strings.Fields(s.Owners[0].Name), " ")
	if name == "docker-proxy" || name == "dockerd" {
		return "a container (docker ps -a shows its ports)"
	}
	return name
}

// The record has a header, and a line "SCOPE PROGRAM" for each holder.
const (
	recordFile   = "port-53-holders"
	recordMagic  = "berth-port-53"
	recordHeader = recordMagic + " 1\n"
)

func load(path string) holders {
	data, err := os.ReadFile(path)
	if _, missing := os.Lstat(path); err != nil && missing != nil {
		return holders{}
	}
	return parse(string(data))
}

// parse takes a corrupt or newer record for a holder everywhere: it exists because there was one.
func parse(text string) holders {
	lines, ok := strings.CutPrefix(text, recordHeader)
	h := holders{}
	for line := range strings.Lines(lines) {
		s, program, _ := strings.Cut(strings.TrimSpace(line), " ")
		ok = ok && scopeNames[scope(s)] != "" && program != ""
		h[scope(s)] = program
	}
	if !ok {
		return holders{everywhere: unknownProgram}
	}
	return h
}

func (h holders) text() string {
	text := recordHeader
	for _, s := range slices.Sorted(maps.Keys(h)) {
		text += string(s) + " " + h[s] + "\n"
	}
	return text
}

func (h holders) save(path string) error {
	old, _ := os.ReadFile(path)
	if err := format.CheckHeader(path, old, recordMagic, 1); err != nil {
		return err
	}
	return disk.Replace(path, []byte(h.text()), 0o644)
}
