// Package lastaddr finds in a data directory where its agent advertised itself last.
// All of it is a hint: what is missing, corrupt or of a newer format is ignored.
package lastaddr

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/disk"
	"berth/internal/format"
	"berth/internal/sealed"
)

// HomeFile has a format version, the node ID and the gossip address. store/gossip writes it.
const HomeFile = "node-address"

const (
	interfaceFile   = "node-interface"
	interfaceMagic  = "berth-interface"
	interfaceHeader = interfaceMagic + " 1\n"
)

// Addrs returns the recorded addresses of a node, the latest first. HomeFile lags after a move, and
// 0.1.0 did not write it.
func Addrs(dir, node string) (addrs []netip.Addr) {
	texts := []string{Members(filepath.Join(dir, "serf", "local.snapshot"))[node]}
	home, _ := sealed.Read(filepath.Join(dir, HomeFile), slog.New(slog.DiscardHandler))
	if f := strings.Fields(string(home)); len(f) >= 3 && f[0] == "1" {
		texts = append(texts, f[2])
	}
	for _, text := range texts {
		if addr, err := netip.ParseAddrPort(text); err == nil && !addr.Addr().IsLoopback() {
			addrs = append(addrs, addr.Addr())
		}
	}
	return addrs
}

// Members returns the last address of each name in a snapshot file of serf.
func Members(file string) map[string]string {
	text, _ := os.ReadFile(file) // none: no members
	return parseMembers(string(text))
}

// parseMembers reads the whole lines "alive: NAME ADDRESS". Names may have blanks.
func parseMembers(text string) map[string]string {
	members := map[string]string{}
	for line := range strings.Lines(text) {
		rest, ok := strings.CutPrefix(line, "alive: ")
		if i := strings.LastIndex(rest, " "); ok && i > 0 && strings.HasSuffix(rest, "\n") {
			members[rest[:i]] = strings.TrimSpace(rest[i:])
		}
	}
	return members
}

// Interface returns the name that SaveInterface recorded, or "".
func Interface(dir string) string {
	data, _ := os.ReadFile(filepath.Join(dir, interfaceFile))
	if name, ok := strings.CutPrefix(string(data), interfaceHeader); ok {
		return strings.TrimSpace(name)
	}
	return ""
}

// SaveInterface records the interface of the advertised address. One that the agent has chosen by
// itself does not replace a tunnel, which may only be late at this boot.
func SaveInterface(dir, name string, chosen bool) error {
	if old := Interface(dir); old == name || chosen && IsTunnel(old) && !IsTunnel(name) {
		return nil
	}
	path := filepath.Join(dir, interfaceFile)
	data, _ := os.ReadFile(path)
	if err := format.CheckHeader(path, data, interfaceMagic, 1); err != nil {
		return err
	}
	return disk.Replace(path, []byte(interfaceHeader+name+"\n"), 0o644)
}

// IsTunnel reports whether an interface has the name of a VPN's.
func IsTunnel(name string) bool {
	prefixes := []string{"wg", "tun", "tap", "tailscale", "zt", "nebula"}
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}
