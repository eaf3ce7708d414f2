package labels

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// reachCase is a container whose networks get their routing from their names.
type reachCase struct {
	container string
	self      string // berth's own container, in the form of parse
	task      *Task
	options   func(*Options)
	want      string // for each instance its address and the targets of its checks, or else the reason
	says      string // in a hint or in the detail
}

var routingByName = map[string]Routing{
	"lan": {Driver: "macvlan"}, "routed": {Driver: "bridge", Mode4: gatewayRouted},
	"closed": {Driver: "bridge", Internal: true}, "over": {Driver: "overlay"},
	"ingress": {Driver: "overlay"}, "mesh": {Driver: "overlay", Ingress: true}, "denied": {},
}

func parseRouted(t *testing.T, text string) *Container {
	c := parse(t, text)
	for i := range c.Networks {
		routing, ok := routingByName[c.Networks[i].Name]
		if !ok {
			routing.Driver = "bridge"
		}
		c.Networks[i].Routing = routing
	}
	return c
}

func (tc reachCase) read(t *testing.T, host func(*Host)) Result {
	text, inGateway := strings.CutSuffix(tc.container, "\ngwbridge")
	c := parseRouted(t, text)
	if inGateway {
		c.GatewayBridge = []netip.Addr{ParseAddr("172.19.0.3")}
	}
	if c.Task = tc.task; c.Task != nil {
		c.Labels[labelSwarmTask] = "1"
	}
	f := testReader(t, tc.options)
	f.host.Docker = 26
	f.host.Bridges = func() []netip.Addr { return []netip.Addr{ParseAddr("172.17.0.1")} }
	if tc.self != "" {
		f.host.Self = &parseRouted(t, tc.self).Networking
	}
	if host != nil {
		host(&f.host)
	}
	return f.read(c)
}

func runReach(t *testing.T, host func(*Host), cases map[string]reachCase) {
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := tc.read(t, host)
			var got []string
			for _, in := range r.Instances {
				got = append(got, hostPort(in.Definition.Address, in.Definition.Port))
				if in.port.Proto != "tcp" {
					got = append(got, in.port.Proto)
				}
				for _, check := range in.Definition.Checks {
					got = append(got, check.TCP+check.HTTP)
				}
			}
			testutil.Equal(t, strings.Join(got, " ")+r.Reason, tc.want)
			if said := strings.Join(append(r.Hints, r.Detail), "\n"); !strings.Contains(said, tc.says) {
				t.Errorf("the report lacks %q:\n%s", tc.says, said)
			}
		})
	}
}

const (
	internalMode = "expose 80\nlabel SERVICE_ADDRESS_MODE=internal\n"
	tcpCheck     = "label SERVICE_CHECK_TCP=true\n"
	inApp        = "network app 172.18.0.2\n"
)

func TestWidestReach(t *testing.T) {
	const onBridge = "publish 172.17.0.1:1000>80\n"
	runReach(t, nil, map[string]reachCase{
		"bridge and LAN":  {container: onBridge + "publish 10.0.0.5:1001>80", want: "10.0.0.5:1001"},
		"bridge and all":  {container: onBridge + "publish 0.0.0.0:1001>80", want: "192.0.2.1:1001"},
		"only the bridge": {container: onBridge, want: "172.17.0.1:1000", says: "address of a Docker bridge"},
		"loopback last": {container: "publish 127.0.0.1:999>80\n" + onBridge, want: "172.17.0.1:1000",
			options: func(o *Options) { o.Loopback = "host" }},
		"port for a key": {container: onBridge + "publish 1001>80\nlabel SERVICE_IP=host", want: "192.0.2.1:1001"},

		"macvlan": {container: internalMode + tcpCheck + inApp + "net app\nnetwork lan 10.0.0.5",
			want: "10.0.0.5:80 172.18.0.2:80"},
		"started in macvlan": {container: internalMode + tcpCheck + inApp + "net lan\nnetwork lan 10.0.0.5",
			want: "10.0.0.5:80 172.18.0.2:80"},
		"macvlan by choice": {container: internalMode + tcpCheck + inApp + "network lan 10.0.0.5\nlabel SERVICE_NETWORK=lan",
			want: "10.0.0.5:80 10.0.0.5:80"},
		"routed":   {container: internalMode + inApp + "net app\nnetwork routed 10.1.0.5", want: "10.1.0.5:80"},
		"internal": {container: internalMode + inApp + "net closed\nnetwork closed 10.2.0.5", want: "172.18.0.2:80"},
		"overlay":  {container: internalMode + inApp + "net over\nnetwork over 10.0.1.5", want: "172.18.0.2:80"},
		"the user's choice": {container: internalMode + inApp + "network lan 10.0.0.5\nlabel SERVICE_NETWORK=app",
			want: "172.18.0.2:80"},
		"the agent's network": {container: internalMode + inApp + "network closed 10.2.0.5",
			self: "network closed 10.2.0.53", want: "10.2.0.5:80"},
	})
}

func TestOwnContainersAddress(t *testing.T) {
	const self, published = "network app 172.18.0.53", "publish 1000>80\n"
	remote := func(o *Options) { o.RemoteAgent = true }
	runReach(t, func(h *Host) { h.IPv4, h.IPv6 = ParseAddr("172.18.0.53"), netip.Addr{} }, map[string]reachCase{
		"registrator": {container: published + inApp, self: self, options: remote,
			want: "host-unknown", says: "with -ip"},
		"-ip": {container: published + inApp, self: self, want: "10.0.0.1:1000",
			options: func(o *Options) { o.RemoteAgent, o.IP = true, "10.0.0.1" }},
		"-ip-from-container": {container: published + inApp, self: self, want: "172.18.0.2:1000",
			options: func(o *Options) { o.RemoteAgent, o.IPFromContainer = true, true }},
		"-internal":       {container: internalMode + inApp, self: self, options: remote, want: "172.18.0.2:80"},
		"own binding":     {container: "publish 10.0.0.1:1000>80", self: self, want: "10.0.0.1:1000"},
		"agent's network": {container: published + inApp, self: self, want: "172.18.0.2:80", says: "-advertise"},
		"another network": {container: published, self: self, want: "host-unknown", says: "-advertise"},
		"host network":    {container: "net host\nexpose 80", self: self, want: "host-unknown"},
		"SERVICE_IP=host": {container: published + "label SERVICE_IP=host", self: self, want: "host-unknown"},
		"portless":        {container: "label SERVICE_PORTLESS=true", self: self, want: "host-unknown"},
		"loopback":        {container: "publish 127.0.0.1:1000>80\n" + inApp, self: self, want: "loopback-only"},
		"the host's own":  {container: published, self: "net host", want: "172.18.0.53:1000"},
	})
}

func TestRootless(t *testing.T) {
	const auto, portless = "label SERVICE_ADDRESS_MODE=auto\n", "label SERVICE_PORTLESS=true\n"
	const self, other = "network app 172.18.0.53", "network aaa 172.20.0.2\n"
	runReach(t, func(h *Host) { h.Rootless = true }, map[string]reachCase{
		"internal":        {container: internalMode + inApp, want: "rootless", says: "rootless"},
		"auto":            {container: auto + inApp + "expose 80", want: "not-published", says: "rootless"},
		"auto, published": {container: auto + inApp + "publish 1000>80", want: "192.0.2.1:1000"},
		"auto, portless":  {container: auto + inApp + portless, want: "192.0.2.1:0"},
		"portless":        {container: "label SERVICE_INTERNAL=true\n" + inApp + portless, want: "rootless"},
		"network:":        {container: inApp + "publish 1000>80\nlabel SERVICE_IP=network:app", want: "rootless"},
		"macvlan":         {container: "expose 80\nnetwork lan 10.0.0.5", want: "not-published"},
		"-ip-from-container": {container: inApp + "publish 1000>80", want: "rootless",
			options: func(o *Options) { o.IPFromContainer = true }},
		"check of another port": {container: inApp + "publish 1000>80\nlabel SERVICE_CHECK_HTTP=localhost:81/",
			want: "192.0.2.1:1000", says: "cannot reach that port"},
		"agent in the network":   {container: internalMode + inApp + other, self: self, want: "172.18.0.2:80"},
		"agent in another one":   {container: internalMode + other, self: self, want: "rootless"},
		"agent in the namespace": {container: internalMode + inApp, self: "net host", want: "172.18.0.2:80"},
	})
	detached := func(h *Host) { h.Rootless, h.Detached = true, true }
	runReach(t, detached, map[string]reachCase{
		"real host network":           {container: "net host\nexpose 80", want: "192.0.2.1:80"},
		"agent outside the namespace": {container: internalMode + inApp, self: "net host", want: "rootless"},
	})
	turnedOff := func(h *Host) { detached(h); h.Has = func(ip netip.Addr) bool { return ip == slirpAddress } }
	runReach(t, turnedOff, map[string]reachCase{
		"agent still in the namespace": {container: internalMode + inApp, self: "net host", want: "172.18.0.2:80"},
	})
	slirp := func(h *Host) { h.Rootless, h.Podman, h.IPv4, h.IPv6 = true, true, slirpAddress, netip.Addr{} }
	runReach(t, slirp, map[string]reachCase{
		"slirp4netns's address":    {container: "publish 1000>80", self: "net slirp4netns", want: "host-unknown"},
		"host network":             {container: "net host\nexpose 80", want: "10.0.2.100:80"},
		"Podman's host networking": {container: internalMode + inApp, self: "net host", want: "rootless"},
	})
}

func TestSwarmTasks(t *testing.T) {
	const mesh, over, gateway = "network ingress 10.0.0.5\n", "network over 10.0.1.5\n", "\ngwbridge"
	const check, both = "label SERVICE_CHECK_", "expose 80\nexpose 80/udp\n"
	manager := &Task{Inspected: true, Ingress: []IngressPort{{Port{80, "tcp"}, 7003}}}
	worker := &Task{Ingress: []IngressPort{{Port{Number: 80}, 7003}}}
	const direct, directHTTP = "192.0.2.1:7003 172.19.0.3:80", "192.0.2.1:7003 http://172.19.0.3:80/"
	runReach(t, nil, map[string]reachCase{
		"manager": {container: tcpCheck + mesh + gateway, task: manager, want: direct},
		"worker": {container: tcpCheck + mesh + over + gateway, task: worker,
			want: direct, says: "deploy.labels"},
		"named port":     {container: check + "TCP=80\n" + mesh + gateway, task: manager, want: direct},
		"published port": {container: check + "TCP=7003\n" + mesh + gateway, task: manager, want: direct},
		"URL": {container: check + "HTTP=http://localhost/\n" + mesh + gateway, task: manager,
			want: directHTTP},
		"SERVICE_IP=host": {container: tcpCheck + "label SERVICE_IP=host\n" + mesh + gateway, task: manager,
			want: direct},
		"foreign targets": {container: tcpCheck + mesh + gateway, task: manager, want: direct,
			options: func(o *Options) { o.AllowForeignTargets = true }},
		"other port": {container: check + "HTTP=localhost:81/\n" + mesh + gateway, task: manager,
			want: "192.0.2.1:7003 http://172.19.0.3:81/"},
		"host mode": {container: tcpCheck + "publish 1000>80\n" + over + gateway, task: &Task{},
			want: "192.0.2.1:1000 192.0.2.1:1000"},

		"exposed UDP": {container: "expose 80/udp\n" + mesh, task: worker, want: "192.0.2.1:7003 udp"},
		"named UDP": {container: both + "label SERVICE_80_UDP_NAME=a\n" + mesh, task: worker,
			want: "192.0.2.1:7003 udp"},
		"TCP or UDP": {container: both + mesh, task: worker, want: "swarm", says: "SERVICE_PORTS=80/tcp"},
		"TCP and UDP": {container: mesh, task: &Task{Ingress: slices.Repeat(worker.Ingress, 2)},
			want: "192.0.2.1:7003 192.0.2.1:7003 udp"},

		"starting": {container: mesh, task: &Task{Starting: true}, want: "starting"},
		"denied": {container: "expose 80\n" + mesh, task: &Task{Refusal: "403"},
			want: "swarm", says: "allow SERVICES"},
		"the remedy": {container: mesh + "label SERVICE_IP=host\nlabel SERVICE_PORTS=80\nlabel SERVICE_PORT=7003",
			task: &Task{}, want: "192.0.2.1:7003"},
		"networks denied": {container: "expose 80\nnetwork denied 10.0.1.5", task: &Task{}, want: "10.0.1.5:80",
			says: "allow NETWORKS"},
		"unpublished": {container: "label SERVICE_PORTS=81\nnetwork mesh 10.0.0.5", task: manager,
			want: "not-published",
			says: "--publish"},
		"port removed": {container: "expose 80\n" + mesh, task: &Task{Inspected: true}, want: "not-published"},
		"only ingress": {container: internalMode + mesh, task: manager, want: "no-address", says: "only network is"},

		"overlay": {container: "expose 80\n" + tcpCheck + over + gateway, task: &Task{},
			want: "10.0.1.5:80 172.19.0.3:80", says: "only containers in the overlay network over"},
		"overlay, other port": {container: internalMode + check + "TCP=81\n" + over + gateway,
			want: "10.0.1.5:80 172.19.0.3:81"},
		"internal overlay": {container: internalMode + tcpCheck + over,
			want: "10.0.1.5:80", says: "SERVICE_CHECK_DOCKER"},
		"agent in the overlay": {container: internalMode + tcpCheck + over + gateway, self: "network over 10.0.1.53",
			want: "10.0.1.5:80 10.0.1.5:80"},
		"agent in a bridge": {container: internalMode + tcpCheck + over + gateway, self: inApp, want: "10.0.1.5:80",
			says: "shares no network"},
	})
}

// However an overlay address was chosen, the overlay's containers get it, and no other client.
func TestOverlayAddressIsWithheld(t *testing.T) {
	const over = "network over 10.0.1.5\n"
	for _, container := range []string{
		internalMode, internalMode + "label SERVICE_PORT=81", "expose 80\nlabel SERVICE_IP=network:over",
		"expose 80\nlabel SERVICE_IP=10.0.1.5", "label SERVICE_PORTLESS=true\nlabel SERVICE_INTERNAL=true",
	} {
		way := func(options func(*Options), networks string) berth.Way {
			def := reachCase{container: over + container, options: options}.read(t, nil).Instances[0].Definition
			in := berth.ServiceInstance{Address: def.Address, Port: def.Port, TaggedAddresses: def.TaggedAddresses}
			return berth.Asker{Networks: networks}.Way(&in, true)
		}
		testutil.Equal(t, way(nil, "id-app").Withheld, berth.WithheldOverlay)
		testutil.Equal(t, way(nil, "id-over").Withheld, berth.Withheld(""))
		testutil.Equal(t, way(nil, "id-over").Address, "10.0.1.5")
		testutil.Equal(t, way(func(o *Options) { o.RemoteAgent = true }, "").Withheld, berth.Withheld(""))
	}
}

func TestInnerPort(t *testing.T) {
	for container, want := range map[string]string{
		"publish 1000>443\nlabel SERVICE_HOSTS=a.lan": "443",
		"publish 1000>443\nlabel SERVICE_NAME=proxy":  "443",
		"publish 443>443\nlabel SERVICE_HOSTS=a.lan":  "",
		"publish 1000>443":                            "",
	} {
		r := testReader(t, func(o *Options) { o.TraefikService = "proxy" }).read(parse(t, container))
		testutil.Equal(t, r.Instances[0].Definition.Meta[berth.MetaPort], want)
	}
}
