package labels

import (
	"net/netip"
	"strings"

	"berth/internal/domains"
)

// Container is the part of an inspect on which the instances of a container depend. It is never changed.
type Container struct {
	ID, Name string
	Image    string // as given at the start of the container
	RepoTag  string // first tag of the image, needed only when Image is a bare ID
	Hostname string
	Started  string // time of the start, as the engine writes it
	Env      []string
	Labels   map[string]string
	Exposed  []Port
	Networking

	ProxyEnv    map[string]string // the variables that nginx-proxy reads
	ImageLabels map[string]string // the labels of its image
	ImageEnv    map[string]bool   // whether an entry of Env comes only from its image

	Regular *Container   // for a one-off of Compose: a regular container of its service, or nil
	LeftOut bool         // it ran, and was not registered, before this start of the agent
	Pod     []*Container // the other containers of its Podman pod that share the pod's network
	Infra   bool         // holds the network of a Podman pod

	Inspect any    // the engine's inspect object for templates in tags; nil unless they are allowed
	Tags    string // what Reader.Tags made of Inspect
	TagsErr error
}

// Networking is how a container is reached. A container that runs in the network of another one (container:X) is
// reached by the Networking of that one.
type Networking struct {
	Mode     string            // as given at the start of the container
	Wanted   map[Port][]Socket // host sockets that were asked for
	Ports    map[Port][]Socket // host sockets that are bound; an empty list: exposed, not published
	Networks []Network         // sorted by name

	Task          *Task        // nil: not a Swarm task
	GatewayBridge []netip.Addr // in docker_gwbridge, through which a container in overlays reaches its host
}

// Network is a container's place in a network.
type Network struct {
	Name, ID   string
	IPv4, IPv6 netip.Addr
	Subnet     netip.Prefix // of IPv4
	Gateway    netip.Addr   // of IPv4
	Priority   int
	Routing
}

// kind sorts network modes by where ports and addresses come from.
func (n *Networking) kind() string {
	switch m, _, _ := strings.Cut(n.Mode, ":"); m {
	case "host", "none", "container":
		return m
	case "pasta", "slirp4netns":
		return "rootless"
	}
	return "network"
}

// InNoNetwork follows the subject of which Disconnected is true.
const InNoNetwork = " is in no network: run `docker network connect`"

// Disconnected reports whether the container has left its last network, and so has no ports. docker is Host.Docker, because
// other engines do not list every network.
func (n *Networking) Disconnected(docker int) bool {
	for _, bound := range n.Ports {
		if len(bound) > 0 {
			return false
		}
	}
	return docker > 0 && n.kind() == "network" && len(n.Networks) == 0
}

// Host is what the instances of containers take from the host on which they run.
type Host struct {
	Node       string     // name of the node, first part of service IDs
	Engine     string     // ID of the engine
	Docker     int        // major version of the engine; 0: not known, or not Docker
	Rootless   bool       // the engine is not root: its networks are in a network namespace of its own
	Podman     bool       // also when it is rootless, its host networking is the host's
	Detached   bool       // the same holds for this version of Docker, by default
	IPv4, IPv6 netip.Addr // of published instances; invalid: none

	// Self is the networking of the engine's container in which berth runs; nil: it runs in none.
	Self *Networking

	// Domains are allowed beside Options.AllowHosts.
	Domains []domains.Domain

	// ScansStopped is set if the host's caddy-docker-proxy keeps the routes of stopped containers.
	ScansStopped bool

	// TraefikDefines reports whether tags in the catalog define a name such as http.middlewares.login.
	// If it is nil, all are taken as defined.
	TraefikDefines func(name string) bool
	// Bridges returns the host's addresses on the engine's bridges. It may be nil.
	Bridges func() []netip.Addr
	// Has reports whether an address is one of this machine's. It may be nil.
	Has func(netip.Addr) bool
	// Interface returns the addresses of one of the host's network interfaces.
	Interface func(name string) ([]netip.Addr, error)
}
