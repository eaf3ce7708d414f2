package probe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"berth/internal/host/boot"
	"berth/internal/host/hostdns"
	"berth/internal/host/resolvconf"
	"berth/internal/host/sockets"
	plaintext "berth/internal/text/plain"
	"berth/internal/text/textfile"
)

// Dockerd is a process of the host's engine.
type Dockerd struct {
	dir  string // in /proc
	Args []string
}

// Dockerds leaves out second engines, such as one in a container.
func Dockerds(h *hostdns.Host) (found []Dockerd) {
	namespaces := func(dir string) string {
		pid, _ := os.Readlink(dir + "/ns/pid")
		net, _ := os.Readlink(dir + "/ns/net")
		return pid + net
	}
	list, _ := filepath.Glob(h.Path("/proc/[0-9]*/cmdline"))
	for _, name := range list {
		d, ok := readDockerd(filepath.Dir(name))
		if ok && OptionOf(d.Args, "--bridge") == "" && namespaces(d.dir) == namespaces(h.Path("/proc/self")) {
			found = append(found, d)
		}
	}
	return found
}

// readDockerd reads a directory of /proc, and reports whether that process is a dockerd.
func readDockerd(dir string) (_ Dockerd, ok bool) {
	line, _ := os.ReadFile(dir + "/cmdline") // a process that has ended has none
	d := Dockerd{dir, strings.Split(string(line), "\x00")}
	return d, filepath.Base(d.Args[0]) == "dockerd"
}

// Age is the time since the process started.
func (d Dockerd) Age() (_ time.Duration, ok bool) {
	start, ok := boot.ProcessStart(d.dir)
	text, _ := os.ReadFile(filepath.Dir(d.dir) + "/uptime")
	seconds, _, _ := strings.Cut(string(text), " ")
	uptime, err := time.ParseDuration(seconds + "s")
	return uptime - start, ok && err == nil
}

// Engine is what `docker inspect` shows.
type Engine struct {
	networks   []Network
	Containers []Container
}

type Container struct {
	Name           string
	ResolvConfPath string
	Path           string // of its program
	State          struct {
		Pid       int // 0: not running
		StartedAt time.Time
	}
	Config     struct{ Labels map[string]string }
	Mounts     []struct{ Source, Destination string }
	HostConfig struct {
		DNS           []string
		RestartPolicy struct{ Name string }
	}
	NetworkSettings struct {
		Networks map[string]struct{}
		Ports    map[string][]struct{ HostPort string }
	}
}

// IsAgent reports whether the container runs berth's image.
func (c Container) IsAgent() bool { return c.Path == "/berth" }

var ErrNoDockerCLI = errors.New("the docker command is not installed")

func InspectEngine(ctx context.Context, h *hostdns.Host) (e Engine, err error) {
	if !h.Runner().Has("docker") {
		return e, ErrNoDockerCLI
	}
	if err = Inspect(ctx, h, "network", "-q", &e.networks); err == nil {
		err = Inspect(ctx, h, "container", "-aq", &e.Containers)
	}
	return e, err
}

func Inspect(ctx context.Context, h *hostdns.Host, kind, listFlags string, into any, flags ...string) error {
	docker := slices.Concat([]string{"docker"}, flags, []string{kind})
	out, err := h.Runner().Run(ctx, "", append(docker, "ls", listFlags)...)
	ids := strings.Fields(out)
	if err != nil || len(ids) == 0 {
		return err
	}
	// If an object has gone meanwhile, docker fails but prints the others.
	out, err = h.Runner().Run(ctx, "", slices.Concat(docker, []string{"inspect"}, ids)...)
	allFailed := err != nil && strings.TrimSpace(out) == "[]" && !strings.Contains(strings.ToLower(err.Error()), "no such "+kind)
	if bad := json.Unmarshal([]byte(out), into); bad != nil || allFailed {
		return errors.Join(err, bad)
	}
	return nil
}

// Running lists the running containers that can use a DNS server and do not mount the host's
// resolv.conf, which daemon.json does not affect.
func (e Engine) Running() []Container {
	return slices.DeleteFunc(slices.Clone(e.Containers), func(c Container) bool {
		return c.State.Pid == 0 || c.ResolvConfPath == hostdns.ResolvConfPath || !e.Attached(c, Network.external)
	})
}

// ContainerServer is a DNS server of a container.
type ContainerServer struct {
	IP      netip.Addr
	ViaHost bool
}

// ServersOf returns the DNS servers that a running container has; none if that cannot be seen.
func ServersOf(h *hostdns.Host, c Container) (list []ContainerServer) {
	data, _ := os.ReadFile(h.Path(c.ResolvConfPath)) // only root can
	texts := c.HostConfig.DNS
	if servers := resolvconf.Parse(data).Servers; len(servers) > 0 && servers[0] != hostdns.EmbeddedDNS {
		texts = strings.Fields(JoinAddrs(servers))
	} else if m := hostdns.ExtServers.FindSubmatch(data); m != nil {
		texts = strings.Fields(string(m[1]))
	}
	_, hostNetwork := c.NetworkSettings.Networks["host"]
	for _, text := range texts {
		text, viaHost := strings.CutPrefix(strings.TrimSuffix(text, ")"), "host(")
		if ip, err := netip.ParseAddr(text); err == nil {
			list = append(list, ContainerServer{ip, viaHost || hostNetwork})
		}
	}
	return list
}

// QueriesTailscale reports whether tailscaled is a running container's first server.
func QueriesTailscale(h *hostdns.Host, c Container) bool {
	servers := ServersOf(h, c)
	return len(servers) > 0 && servers[0].IP == hostdns.TailscaleResolver
}

// ContainerNames lists a few names for a message.
func ContainerNames(list []Container) string {
	const most = 8
	names := plaintext.Each(list, func(c Container) string { return strings.TrimPrefix(c.Name, "/") })
	slices.Sort(names)
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// IsProbed reports whether every sandbox reaches this host at ip. Not all have IPv6.
func IsProbed(ip netip.Addr) bool { return ip.Is4() && !ip.IsLoopback() && sockets.IsHost(ip) }

// LocalEngine overrides DOCKER_HOST and the context, which may name another host's engine.
const LocalEngine = "--host=unix:///var/run/docker.sock"

// OptionOf is the value of an option in a command line, or "".
func OptionOf(args []string, name string) string {
	for i, a := range args {
		if value, ok := strings.CutPrefix(a, name+"="); ok {
			return value
		}
		if a == name && i+1 < len(args) {
			return args[i+1]
		}
	}
	return ""
}

// ContainerDNS returns the first server in daemon.json, if that is on this host.
func ContainerDNS(h *hostdns.Host) (_ netip.AddrPort, ok bool) {
	servers, _, _ := DockerServers(h) // dockerd cannot use a broken file
	if len(servers) == 0 {
		return netip.AddrPort{}, false
	}
	ip, _ := netip.ParseAddr(servers[0])
	return netip.AddrPortFrom(ip, h.DNSPort()), IsProbed(ip)
}

// DockerServers are the servers and options for containers in daemon.json.
func DockerServers(h *hostdns.Host) (servers, options []string, err error) {
	data, err := os.ReadFile(h.Path(DaemonJSON(h)))
	if err != nil {
		return nil, nil, nil // dockerd starts without one
	}
	var d struct {
		DNS     []string `json:"dns"`
		Options []string `json:"dns-opts"`
	}
	err = textfile.DecodeJSON(data, &d)
	return d.DNS, d.Options, err
}
