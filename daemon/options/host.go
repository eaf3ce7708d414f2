package options

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"berth/internal/host/platform"
	"berth/internal/host/sockets"
)

// Host has what Load needs to know about the machine. Tests use their own.
type Host interface {
	// Hostname is the machine's name.
	Hostname() (string, error)
	// Interfaces lists the addresses of interfaces that are up, in the kernel's order.
	// It omits IPv6 addresses that will not last.
	Interfaces() ([]HostAddr, error)
	// LowPorts says whether this process may bind port 53.
	LowPorts() bool
	// Template expands a go-sockaddr template.
	Template(text string) (string, error)
}

// HostAddr is one address of the machine.
type HostAddr struct {
	Interface string
	Addr      netip.Addr
}

// AdvertisedOn names the interface that has the advertised address now, "" when the host has it not.
// It asks for the addresses of each interface: for a look every few seconds see InterfaceHas.
func (c *Config) AdvertisedOn() (string, error) {
	all, err := c.sources.Host.Interfaces()
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(all, func(a HostAddr) bool { return a.Addr == c.Addrs.Advertise }); i >= 0 {
		return all[i].Interface, nil
	}
	return "", nil
}

// anywhere is this machine with one private address. It is for checking a configuration that is meant for another machine.
type anywhere struct{ machine }

// Interfaces is one private address.
func (anywhere) Interfaces() ([]HostAddr, error) {
	return []HostAddr{{"eth0", netip.MustParseAddr("192.168.0.1")}}, nil
}

// machine is the Host that Load uses by default.
type machine struct{}

func (machine) Hostname() (string, error) { return os.Hostname() }

func (machine) Interfaces() ([]HostAddr, error) {
	ifs, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list network interfaces: %w", err)
	}
	var all []HostAddr
	transient := sockets.TransientAddrs()
	for _, i := range ifs {
		for _, addr := range addrsOf(i) {
			if !slices.Contains(transient, addr) {
				all = append(all, HostAddr{i.Name, addr})
			}
		}
	}
	return all, nil
}

// addrsOf returns the addresses of an interface that is up. Each call makes the kernel list the addresses of all interfaces.
func addrsOf(i net.Interface) []netip.Addr {
	if i.Flags&net.FlagUp == 0 {
		return nil
	}
	return sockets.Addrs(i.Addrs())
}

// InterfaceHas tells whether this machine's interface of that name is up and has the address.
func InterfaceHas(name string, addr netip.Addr) bool {
	i, err := net.InterfaceByName(name)
	return err == nil && slices.Contains(addrsOf(*i), addr)
}

// capNetBindService is the bit of the capability in /proc/self/status.
const capNetBindService = 10

func (machine) LowPorts() bool {
	if b, err := os.ReadFile("/proc/sys/net/ipv4/ip_unprivileged_port_start"); err == nil {
		if n, err := strconv.Atoi(strings.TrimSpace(string(b))); err == nil && n <= 53 {
			return true
		}
	}
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return os.Geteuid() == 0
	}
	for line := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(line, "CapEff:"); ok {
			caps, err := strconv.ParseUint(strings.TrimSpace(v), 16, 64)
			return err == nil && caps&(1<<capNetBindService) != 0
		}
	}
	return false
}

// containerBridge tells whether an interface belongs to containers, so that other hosts cannot use its address.
func containerBridge(name string) bool {
	prefixes := []string{"docker", "br-", "veth", "virbr", "cni", "flannel", "cali", "podman", "lxc", "lxdbr"}
	if !platform.Linux {
		prefixes = append(prefixes, "bridge1") // macOS numbers the networks of virtual machines from bridge100
	}
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// bridgeWithoutUplink recognizes a bridge of containers under a name of the user's choice: it has only their ports.
func bridgeWithoutUplink(name string) bool {
	ports, err := os.ReadDir("/sys/class/net/" + name + "/brif")
	isUplink := func(port os.DirEntry) bool { return !strings.HasPrefix(port.Name(), "veth") }
	return err == nil && !slices.ContainsFunc(ports, isUplink)
}

// dockerBridge returns the address of docker0, if it exists.
func dockerBridge(h Host) netip.Addr {
	all, err := h.Interfaces()
	if err != nil {
		return netip.Addr{}
	}
	for _, a := range all {
		if a.Interface == "docker0" && a.Addr.Is4() {
			return a.Addr
		}
	}
	return netip.Addr{}
}
