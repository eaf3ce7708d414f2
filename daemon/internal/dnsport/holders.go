package dnsport

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/datadir"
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

// load takes a corrupt or newer record for a holder everywhere: it exists because there was one.
func load(file datadir.File) holders {
	h := holders{}
	ok, _ := file.Load(nil, h.parse) // it is never refused
	if _, err := os.Lstat(file.Path); err == nil && !ok {
		return holders{everywhere: unknownProgram}
	}
	return h
}

// parse adds a holder for each line "SCOPE PROGRAM".
func (h holders) parse(body []byte) error {
	for line := range strings.Lines(string(body)) {
		s, program, _ := strings.Cut(strings.TrimSpace(line), " ")
		if scopeNames[scope(s)] == "" || program == "" {
			return fmt.Errorf("invalid line %q", line)
		}
		h[scope(s)] = program
	}
	return nil
}

func (h holders) text() (text string) {
	for _, s := range slices.Sorted(maps.Keys(h)) {
		text += string(s) + " " + h[s] + "\n"
	}
	return text
}
