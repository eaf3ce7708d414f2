package hostdns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	plaintext "berth/internal/text/plain"
)

// dockerd is a process of the host's engine.
type dockerd struct {
	dir  string // in /proc
	args []string
}

// dockerds leaves out second engines, such as one in a container.
func (h *Host) dockerds() (found []dockerd) {
	namespaces := func(dir string) string {
		pid, _ := os.Readlink(dir + "/ns/pid")
		net, _ := os.Readlink(dir + "/ns/net")
		return pid + net
	}
	list, _ := filepath.Glob(h.path("/proc/[0-9]*/cmdline"))
	for _, name := range list {
		line, _ := os.ReadFile(name) // a process that has ended has none
		d := dockerd{filepath.Dir(name), strings.Split(string(line), "\x00")}
		if filepath.Base(d.args[0]) == "dockerd" && optionOf(d.args, "--bridge") == "" &&
			namespaces(d.dir) == namespaces(h.path("/proc/self")) {
			found = append(found, d)
		}
	}
	return found
}

// age is the time since the process started; see proc_pid_stat(5).
func (d dockerd) age() (_ time.Duration, ok bool) {
	const startField, ticksPerSecond = 21, 100
	stat, _ := os.ReadFile(d.dir + "/stat")
	text, _ := os.ReadFile(filepath.Dir(d.dir) + "/uptime")
	fields := strings.Fields(string(stat))
	var uptime float64
	if _, err := fmt.Sscan(string(text), &uptime); err != nil || len(fields) <= startField {
		return 0, false
	}
	ticks, err := strconv.ParseFloat(fields[startField], 64)
	return time.Duration((uptime - ticks/ticksPerSecond) * float64(time.Second)), err == nil
}

// engine is what `docker inspect` shows.
type engine struct {
	networks   []network
	containers []container
}

type network struct {
	ID, Name, Driver string
	Internal         bool
	Options          map[string]string
	Containers       map[string]struct{ IPv4Address netip.Prefix }
}

type container struct {
	Name            string
	ResolvConfPath  string
	State           struct{ Pid int } // 0: not running
	HostConfig      struct{ DNS []string }
	NetworkSettings struct {
		Networks map[string]struct{}
		Ports    map[string][]struct{ HostPort string }
	}
}

var errNoDockerCLI = errors.New("the docker command is not installed")

func (h *Host) inspectEngine(ctx context.Context) (e engine, err error) {
	if !h.runner().Has("docker") {
		return e, errNoDockerCLI
	}
	if err = h.inspect(ctx, "network", "-q", &e.networks); err == nil {
		err = h.inspect(ctx, "container", "-aq", &e.containers)
	}
	return e, err
}

func (h *Host) inspect(ctx context.Context, kind, listFlags string, into any, flags ...string) error {
	docker := slices.Concat([]string{"docker"}, flags, []string{kind})
	out, err := h.runner().Run(ctx, "", append(docker, "ls", listFlags)...)
	ids := strings.Fields(out)
	if err != nil || len(ids) == 0 {
		return err
	}
	// If an object has gone meanwhile, docker fails but prints the others.
	out, err = h.runner().Run(ctx, "", slices.Concat(docker, []string{"inspect"}, ids)...)
	if bad := json.Unmarshal([]byte(out), into); bad != nil {
		return errors.Join(err, bad)
	}
	return nil
}

// bypassesHost reports whether the network's traffic goes straight to the LAN, never to docker0.
func (n network) bypassesHost() bool {
	return !n.Internal && (n.Driver == "macvlan" || n.Driver == "ipvlan")
}

func (n network) external() bool { return !n.Internal && n.Driver != "null" }

// attached reports whether c is on a network of the given kind.
func (e engine) attached(c container, kind func(network) bool) bool {
	return slices.ContainsFunc(e.networks, func(n network) bool {
		_, on := c.NetworkSettings.Networks[n.Name]
		return on && kind(n)
	})
}

// running lists the running containers that can use a DNS server and do not mount the host's
// resolv.conf, which daemon.json does not affect.
func (e engine) running() []container {
	return slices.DeleteFunc(slices.Clone(e.containers), func(c container) bool {
		return c.State.Pid == 0 || c.ResolvConfPath == resolvConf || !e.attached(c, network.external)
	})
}

// embeddedDNS is Docker's resolver on user-defined networks. From version 26 a comment names its
// upstreams, as host(IP) those that it asks from the host's network namespace.
var (
	embeddedDNS = netip.MustParseAddr("127.0.0.11")
	extServers  = regexp.MustCompile(`(?m)^# ExtServers: \[(.*)\]`)
)

// containerServer is a DNS server of a container.
type containerServer struct {
	ip      netip.Addr
	viaHost bool
}

// serversOf returns the DNS servers that a running container has; none if that cannot be seen.
func (h *Host) serversOf(c container) (list []containerServer) {
	data, _ := os.ReadFile(h.path(c.ResolvConfPath)) // only root can
	texts := c.HostConfig.DNS
	if servers := parseStub(data).servers; len(servers) > 0 && servers[0] != embeddedDNS {
		texts = strings.Fields(joinAddrs(servers))
	} else if m := extServers.FindSubmatch(data); m != nil {
		texts = strings.Fields(string(m[1]))
	}
	_, hostNetwork := c.NetworkSettings.Networks["host"]
	for _, text := range texts {
		text, viaHost := strings.CutPrefix(strings.TrimSuffix(text, ")"), "host(")
		if ip, err := netip.ParseAddr(text); err == nil {
			list = append(list, containerServer{ip, viaHost || hostNetwork})
		}
	}
	return list
}

// containerNames lists a few names for a message.
func containerNames(list []container) string {
	const most = 8
	names := plaintext.Each(list, func(c container) string { return strings.TrimPrefix(c.Name, "/") })
	slices.Sort(names)
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
