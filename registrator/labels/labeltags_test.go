package labels

import (
	"strconv"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// TestLabelTags has the tags of each instance, in the order of the ports.
func TestLabelTags(t *testing.T) {
	const two = "publish 1000>80/tcp\npublish 1001>9090/tcp\n"
	for _, c := range []struct {
		name, container string
		tags            []string
	}{
		{"whole, with commas, blanks, backquotes and dollars",
			"publish 1000>80/tcp\nlabel traefik.http.routers.a.rule=Host(`a.lan`, `b.lan`) &&  Path(`/$SERVICE_NAME`) \nlabel other=x\nlabel SERVICE_TAGS=v1",
			[]string{"v1 | traefik.http.routers.a.rule=Host(`a.lan`, `b.lan`) &&  Path(`/$SERVICE_NAME`) | traefik.http.routers.a.service=a | traefik.http.services.a.loadbalancer.server.scheme=http"}},
		{"other programs' labels are for all ports", two + "label lan.zone=public", []string{"lan.zone=public", "lan.zone=public"}},
		{"the lowest TCP port is Traefik's", "publish 53>53/udp\n" + two + "label traefik.enable=true\nlabel lan.zone=x",
			[]string{"udp | lan.zone=x | traefik.enable=false", "lan.zone=x | traefik.enable=true", "lan.zone=x | traefik.enable=false"}},
		{"only UDP", "publish 53>53/udp\nlabel traefik.udp.routers.d.entrypoints=dns", []string{"udp | traefik.udp.routers.d.entrypoints=dns | traefik.udp.routers.d.service=d | traefik.udp.services.d.loadbalancer.server.port=53"}},
		{"a label names the port", two + "label traefik.http.services.m.loadbalancer.server.port=9090",
			[]string{"traefik.enable=false", "traefik.http.services.m.loadbalancer.server.scheme=http"}},
		{"the service has other labels", "publish 1000>80/tcp\nlabel traefik.http.services.m.loadBalancer.server.port=80\nlabel traefik.http.services.m.loadbalancer.server.scheme=https",
			[]string{"traefik.http.services.m.loadbalancer.server.scheme=https"}},
		{"TCP and UDP services need a port to exist", "publish 1000>25/tcp\nlabel traefik.tcp.services.m.loadbalancer.server.port=25",
			[]string{"traefik.tcp.services.m.loadbalancer.server.port=1000"}},
		{"Traefik ignores case after its own name", two + "label traefik.HTTP.Services.m.loadbalancer.server.port=9090\nlabel traefik.http.services.M.loadbalancer.server.scheme=https",
			[]string{"traefik.enable=false", "traefik.http.services.M.loadbalancer.server.scheme=https"}},
		{"two services", two + "label traefik.http.services.a.loadbalancer.server.port=80\nlabel traefik.http.services.b.loadbalancer.server.port=9090",
			[]string{"traefik.http.services.a.loadbalancer.server.scheme=http | traefik.http.services.b.loadbalancer.server.port=1001", "traefik.enable=false"}},
		{"the port is not registered", two + "label traefik.http.services.a.loadbalancer.server.port=81\nlabel traefik.enable=true",
			[]string{"traefik.enable=false", "traefik.enable=false"}},
		{"the port of Traefik's own check", "publish 1000>80/tcp\nlabel traefik.http.services.a.loadbalancer.healthcheck.path=/x\nlabel traefik.http.services.a.loadbalancer.healthcheck.port=80",
			[]string{"traefik.http.services.a.loadbalancer.healthcheck.path=/x"}},
		{"several names of one port", "publish 1000>80/tcp\nlabel SERVICE_NAME=a,b\nlabel traefik.enable=true", []string{"traefik.enable=true", "traefik.enable=false"}},
		{"one name for two ports", two + "label SERVICE_80_NAME=a\nlabel SERVICE_9090_NAME=a\nlabel traefik.http.routers.r.rule=x",
			[]string{"traefik.http.routers.r.rule=x | traefik.http.routers.r.service=r | traefik.http.services.r.loadbalancer.server.scheme=http", ""}},
		{"a service for each router", "publish 1000>80/tcp\nlabel traefik.http.routers.b.rule=x\nlabel traefik.http.routers.a.rule=x\nlabel traefik.http.routers.c.service=api@internal",
			[]string{"traefik.http.routers.a.rule=x | traefik.http.routers.a.service=a | traefik.http.routers.b.rule=x | traefik.http.routers.b.service=b | " +
				"traefik.http.routers.c.service=api@internal | traefik.http.services.a.loadbalancer.server.scheme=http | traefik.http.services.b.loadbalancer.server.scheme=http"}},
		{"a router names a service of the catalog", "publish 1000>80/tcp\nlabel traefik.http.routers.a.service=web", []string{"traefik.http.routers.a.service=web"}},
		{"switched on in other words", two + "label SERVICE_80_NAME=a\nlabel SERVICE_9090_NAME=a\nlabel traefik.Enable=True", []string{"traefik.enable=true", "traefik.enable=false"}},
		{"one name for two ports, switched on", two + "label SERVICE_80_NAME=a\nlabel SERVICE_9090_NAME=a\nlabel traefik.enable=true",
			[]string{"traefik.enable=true", "traefik.enable=false"}},
	} {
		r := testReader(t, func(o *Options) { o.LabelTags = []string{"traefik.", "lan."} }).read(parse(t, c.container))
		var got []string
		for _, in := range r.Instances {
			got = append(got, strings.Join(in.Definition.Tags, " | "))
		}
		t.Run(c.name, func(t *testing.T) { testutil.Equal(t, got, c.tags) })
	}
}

func TestLabelTags_RefusedAreReported(t *testing.T) {
	r := testReader(t, func(o *Options) { o.LabelTags = []string{"traefik.", "lan."} })
	c := parse(t, "publish 1000>80/tcp\nlabel traefik.http.services.a.loadbalancer.server.port=81")
	c.Labels["lan.a"] = "x\x1b[2J"
	testutil.Equal(t, r.read(c).Dropped, []string{"label lan.a: no tag, because it holds control characters",
		"label traefik.http.services.a.loadbalancer.server.port=81: this port is not registered, so Traefik does not serve the container"})

	c = parse(t, "publish 1000>80/tcp\nlabel traefik.enable=true")
	c.Labels["traefik.http.routers.a.middlewares"] = "login\n"
	testutil.Equal(t, r.read(c).Instances[0].Definition.Tags, []string{"traefik.enable=false"})

	c = parse(t, "publish 1000>80/tcp\nlabel traefik.enable=true\nlabel Traefik.http.routers.a.middlewares=login@file")
	testutil.Equal(t, r.read(c).Instances[0].Definition.Tags, []string{"traefik.enable=false"}) // Traefik would serve it without the middleware
	testutil.Equal(t, r.read(c).Dropped, []string{"label Traefik.http.routers.a.middlewares: no tag, because Traefik wants `traefik.` in lower case"})

	c = parse(t, "publish 1000>80/tcp")
	for i := range maxKeys + 1 {
		c.Labels["lan."+strconv.Itoa(1000+i)] = "x"
	}
	b := r.read(c)
	testutil.Equal(t, len(b.Instances[0].Definition.Tags), maxKeys)
	testutil.Equal(t, b.Dropped, []string{"label lan.1256: no tag, because only 256 labels become tags"})

	c.Labels["lan.0"] = strings.Repeat("x", maxDefsBytes)
	testutil.Equal(t, r.read(c).Ports[0].Reason, reasonTooMuch)
}

func TestLabelTags_ProfileRegistratorHasNone(t *testing.T) {
	r := testReader(t, func(o *Options) { o.Profile = ProfileRegistrator })
	testutil.Equal(t, len(r.read(parse(t, "publish 1000>80/tcp\nlabel traefik.enable=true")).Instances[0].Definition.Tags), 0)
}
