package labels

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"berth/internal/text/plain"
)

// What the author of a container may write to harm others or the agent.

// ids are the service IDs that are registered, and reasons those why ports are not.
func ids(b Result) (ids []string, reasons string) {
	for _, in := range b.Instances {
		ids = append(ids, in.Definition.ID)
	}
	for _, p := range b.Ports {
		reasons += p.Reason + " " + p.Detail + "\n"
	}
	return ids, reasons
}

func TestHostile_ClusterServiceIsNotToBeHad(t *testing.T) {
	for _, profile := range []string{profileNative, ProfileRegistrator} {
		r := testReader(t, func(c *Options) { c.Profile = profile })
		for _, lines := range []string{"label SERVICE_NAME=consul", "label SERVICE_80_NAME=Consul", "image progrium/consul:1", "label SERVICE_ID=consul",
			"label SERVICE_NAME=x\nlabel SERVICE_80_ID= consul "} {
			got, why := ids(r.read(parse(t, "publish 1000>80/tcp\n"+lines)))
			if len(got) > 0 || !strings.Contains(why, "own server") {
				t.Errorf("%s: %q registers %q (%s)", profile, lines, got, why)
			}
		}
	}
}

func TestHostile_NamesAndIDsOfOddCharacters(t *testing.T) {
	for _, profile := range []string{profileNative, ProfileRegistrator} {
		r := testReader(t, func(c *Options) { c.Profile = profile })
		for _, odd := range []string{"a\x00b", "a\nb", "a\u0085b", strings.Repeat("x", 4000), "\u202e\u202d", "../../etc", "a.b/c", "ÄÖ\U0001f600", " ", ","} {
			c := parse(t, "publish 1000>80/tcp")
			c.Labels["SERVICE_NAME"], c.Labels["SERVICE_ID"], c.Labels["SERVICE_META_"+odd] = odd, odd, odd
			for _, in := range r.read(c).Instances {
				if !plain.Is(in.Definition.Name) || !plain.Is(in.Definition.ID) || len(in.Definition.Name) > maxLegacyName || len(in.Definition.ID) > maxIDBytes {
					t.Errorf("%s: %q becomes name %q, ID %q", profile, odd, in.Definition.Name, in.Definition.ID)
				}
				for k := range in.Definition.Meta {
					if metaKey(k) != k || k == "" {
						t.Errorf("metadata key %q", k)
					}
				}
			}
		}
	}
}

// A container that asks for too much of everything gets no more than the limits, and soon.
func TestHostile_EverythingAtOnce(t *testing.T) {
	c := parse(t, "network bridge 172.17.0.2")
	for p := 1; p <= 65535; p++ {
		c.Ports[Port{p, "tcp"}] = nil
		c.Exposed = append(c.Exposed, Port{p, "tcp"}, Port{p, "udp"})
	}
	for i := range 20 {
		c.Labels[fmt.Sprintf("SERVICE_M%d_SECRET", i)] = strings.Repeat("$S", 250)
		c.Env = append(c.Env, fmt.Sprintf("SERVICE_E%d_SECRET=%s", i, strings.Repeat("x", 1000)))
	}
	names := ""
	for i := range 500 {
		names += fmt.Sprintf("n%d,", i)
	}
	c.Labels["SERVICE_NAME"], c.Labels["SERVICE_TAGS"] = names, strings.Repeat("$SERVICE_IX,", 300)
	c.Labels["SERVICE_ADDRESS"] = "iface:lo"
	for n := 2; n <= 9; n++ {
		c.Labels[fmt.Sprintf("SERVICE_CHECK_%d_TCP", n)] = "true"
	}
	c.Labels["SERVICE_CHECK_HTTP"], c.Labels["SERVICE_CHECK_TIMEOUT"] = strings.Repeat("/$SERVICE_ID", 300), "9999h"
	for _, mode := range []string{"iface:lo", "172.17.0.2", ""} {
		c.Labels["SERVICE_ADDRESS"] = mode
		r := testReader(t, func(c *Options) { c.AddressMode = addressInternal })
		began := time.Now()
		b := r.read(c)
		t.Logf("%q: %d instances, %d ports in %v", mode, len(b.Instances), len(b.Ports), time.Since(began))
		bytes, checks := 0, 0
		for _, in := range b.Instances {
			for _, tag := range in.Definition.Tags {
				bytes += len(tag)
			}
			for _, v := range in.Definition.Meta {
				bytes += len(v)
			}
			checks += len(in.Definition.Checks)
			for _, ch := range in.Definition.Checks {
				if ch.Timeout.D() > time.Hour {
					t.Fatalf("timeout %v", ch.Timeout)
				}
			}
		}
		if bytes > maxDefsBytes || checks > maxChecks || len(b.Instances) > maxPorts || len(b.Ports) > maxPorts*maxNames || len(b.Dropped) > 3*maxKeys {
			t.Errorf("%d bytes, %d checks, %d instances, %d ports, %d remarks", bytes, checks, len(b.Instances), len(b.Ports), len(b.Dropped))
		}
	}
}

func TestHostile_TagsThatActOnTerminals(t *testing.T) {
	for _, profile := range []string{profileNative, ProfileRegistrator} {
		c := parse(t, "publish 1000>80/tcp")
		c.Labels["SERVICE_TAGS"] = "a,b\x1b[2J,c\u009b1m,d\u202e,e\nf,g"
		b := testReader(t, func(c *Options) { c.Profile = profile }).read(c)
		if got := strings.Join(b.Instances[0].Definition.Tags, ","); got != "a,g" || len(b.Dropped) != 4 || !plain.Is(strings.Join(b.Dropped, "")) {
			t.Errorf("%s: tags %q, dropped %q", profile, got, b.Dropped)
		}
	}
}

func TestHostile_SecretsStayOut(t *testing.T) {
	c := parse(t, `publish 1000>80/tcp
		env SERVICE_DB_PWD=hunter2
		env SERVICE_DATABASE=postgres://app:hunter2@db/app
		env SERVICE_DSN=host=db password=hunter2 user=x
		env SERVICE_CERT=-----BEGIN PRIVATE KEY-----hunter2
		env SERVICE_AWS_ACCESS_KEY=hunter2
		env SERVICE_80_APIKEY=hunter2
		env SERVICE_MYSQL=app:hunter2@tcp(db:3306)/app
		env SERVICE_KEY=hunter2
		env SERVICE_SESSION=eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJodW50ZXIyIn0.hunter2
		env SERVICE_AWS=AKIAHUNTER2HUNTER2HU/hunter2
		env SERVICE_GIT=ghp_hunter2hunter2hunter2
		env SERVICE_PAY=sk_live_hunter2hunter2
		env SERVICE_WEIGHT=hunter2
		env SERVICE_BASE=redis:7@sha256:0123
		env SERVICE_CHECK_HTTP=/
		env SERVICE_CHECK_HEADER={"Authorization":"Bearer hunter2"
		env SERVICE_URL=https://shop.example/a:b@c`)
	b := testReader(t, nil).read(c)
	for k, v := range b.Instances[0].Definition.Meta {
		if strings.Contains(v, "hunter2") && k != "weight" {
			t.Errorf("metadata %s=%s", k, v)
		}
	}
	for _, k := range []string{"url", "base"} {
		if b.Instances[0].Definition.Meta[k] == "" {
			t.Errorf("the harmless %s is not exported", k)
		}
	}
	if text := strings.Join(b.Dropped, "\n"); strings.Contains(text, "hunter2") {
		t.Errorf("the report shows a secret:\n%s", text)
	}
}

func TestHostile_AddressesOfOthers(t *testing.T) {
	r := testReader(t, func(c *Options) { c.UseIPFromLabel = "ip" })
	for _, ip := range []string{"127.0.0.1", "::1", "169.254.169.254", "fe80::1", "0.0.0.0", "::", "224.0.0.1", "ff02::1", "::ffff:127.0.0.1", "localhost", "metadata.google.internal",
		"fd00:ec2::254", "100.100.100.200", "168.63.129.16", "64:ff9b::a9fe:a9fe", "2002:a9fe:a9fe::1", "::169.254.169.254"} {
		for _, key := range []string{"SERVICE_IP", "SERVICE_ADDRESS", "ip"} {
			b := r.read(parse(t, "publish 1000>80/tcp\nlabel "+key+"="+ip))
			if len(b.Instances) != 1 || b.Instances[0].Definition.Address != "192.0.2.1" {
				t.Errorf("%s=%s: %+v", key, ip, b.Instances)
			}
		}
	}
}

// The author of a container may choose the addresses of its networks, and the address at which a port is published.
func TestHostile_NetworksAtMetadataAddresses(t *testing.T) {
	for _, lines := range []string{"network evil 169.254.169.254\nexpose 80/tcp\nlabel SERVICE_INTERNAL=true", "publish 169.254.169.254:80>80/tcp",
		"network evil 100.100.100.200\nlabel SERVICE_PORTLESS=true\nlabel SERVICE_INTERNAL=true"} {
		b := testReader(t, nil).read(parse(t, lines))
		if len(b.Instances) != 0 || len(b.Dropped) != 1 || !strings.Contains(b.Dropped[0], "metadata") {
			t.Errorf("%q: %+v, dropped %q", lines, b.Instances, b.Dropped)
		}
	}
}

func TestHostile_WeightsAreValid(t *testing.T) {
	r := testReader(t, nil)
	for _, w := range []string{"0", "-1", "65536", "1e3", "99999999999999999999"} {
		b := r.read(parse(t, "publish 1000>80/tcp\nlabel SERVICE_WEIGHT="+w))
		if len(b.Instances) != 1 || b.Instances[0].Definition.Weights != nil || len(b.Dropped) != 1 {
			t.Errorf("weight %s: %+v, dropped %q", w, b.Instances[0].Definition.Weights, b.Dropped)
		}
	}
}

// A port is a number and a protocol: the TCP port with the number of a published UDP port may belong to another program.
func TestHostile_CheckOfAnotherProtocol(t *testing.T) {
	r := testReader(t, nil)
	for _, check := range []string{"HTTP=/v1/kv/x", "HTTPS=/", "TCP=true", "TCP=8500", "TCP=192.0.2.1:8500", "GRPC=true"} {
		b := r.read(parse(t, "publish 8500>53/udp\nlabel SERVICE_CHECK_"+check))
		if len(b.Instances) != 1 || len(b.Instances[0].Definition.Checks) != 0 || len(b.Dropped) != 1 {
			t.Errorf("%s: checks %+v, dropped %q", check, b.Instances[0].Definition.Checks, b.Dropped)
		}
	}
	b := r.read(parse(t, "publish 8500>53/tcp\nlabel SERVICE_CHECK_UDP=true"))
	if len(b.Instances[0].Definition.Checks) != 0 {
		t.Errorf("a UDP check goes to %+v", b.Instances[0].Definition.Checks[0])
	}
	b = r.read(parse(t, "publish 8500>53/udp\npublish 9000>53/tcp\nlabel SERVICE_53_TCP_IGNORE=1\nlabel SERVICE_CHECK_HTTP=/"))
	if c := b.Instances[0].Definition.Checks; len(c) != 1 || c[0].HTTP != "http://192.0.2.1:9000/" {
		t.Errorf("with both protocols published: %+v, dropped %q", c, b.Dropped)
	}
	b = r.read(parse(t, "publish 8500>53/udp\nexpose 53/tcp\nnetwork bridge 172.17.0.2\nlabel SERVICE_CHECK_HTTP=/"))
	if c := b.Instances[0].Definition.Checks; len(c) != 1 || c[0].HTTP != "http://172.17.0.2:53/" {
		t.Errorf("with TCP only exposed: %+v, dropped %q", c, b.Dropped)
	}
}

// The same port on another address of the host may belong to another program.
func TestHostile_CheckOfAnotherAddress(t *testing.T) {
	native := testReader(t, nil)
	compat := testReader(t, func(c *Options) { c.Profile, c.IP = ProfileRegistrator, "192.0.2.1" })
	const other = "\npublish 1000>81/tcp\nlabel SERVICE_80_IGNORE=1\n"
	for _, lines := range []string{
		"publish 127.0.0.5:9999>80/tcp\nlabel SERVICE_IP=192.0.2.1\nlabel SERVICE_CHECK_HTTP=/",
		"publish 172.17.0.1:9999>80/tcp\nlabel SERVICE_CHECK_TCP=192.0.2.1:9999",
		"publish 172.17.0.1:9999>80/tcp" + other + "label SERVICE_CHECK_TCP=9999",
		"publish 172.17.0.1:9999>80/tcp" + other + "label SERVICE_81_PORT=9999\nlabel SERVICE_CHECK_HTTP=/",
		"publish [::]:9999>80/tcp" + other + "label SERVICE_CHECK_TCP=9999",
	} {
		for _, r := range []*fixture{native, compat} {
			for _, in := range r.read(parse(t, lines)).Instances {
				for _, c := range in.Definition.Checks {
					if to := c.HTTP + c.TCP; strings.Contains(to, "192.0.2.1:9999") {
						t.Errorf("%s, %q: a check goes to %s", r.opts.Profile, lines, to)
					}
				}
			}
		}
	}
	b := compat.read(parse(t, "publish 172.17.0.1:9999>80/tcp\nlabel SERVICE_CHECK_HTTP=/"))
	if in := b.Instances[0]; in.Definition.Address != "192.0.2.1" || in.Definition.Checks[0].HTTP != "http://172.17.0.1:9999/" {
		t.Errorf("with -ip: %s is checked at %+v", in.Definition.Address, in.Definition.Checks)
	}
}

// Whatever a container and its labels are allowed, no check of theirs goes to the agent itself.
func TestHostile_AgentAsTarget(t *testing.T) {
	r := testReader(t, func(c *Options) {
		c.AllowForeignTargets, c.AllowCheckMethods = true, true
		c.Own = func(network string, a netip.AddrPort) bool { return network == "tcp" && a.Port() == 8500 }
	})
	for _, lines := range []string{
		"publish 8500>80/tcp\nlabel SERVICE_CHECK_HTTP=/v1/agent/leave",
		"net host\nlabel SERVICE_PORTS=8500\nlabel SERVICE_CHECK_HTTP=/v1/agent/leave",
		"net host\nlabel SERVICE_PORTS=80\nlabel SERVICE_CHECK_TCP=8500",
		"publish 1000>80/tcp\nlabel SERVICE_CHECK_TCP=127.0.0.1:8500",
		"publish 1000>80/tcp\nlabel SERVICE_CHECK_TCP=192.0.2.1:8500",
	} {
		b := r.read(parse(t, lines))
		if len(b.Instances) != 1 || len(b.Instances[0].Definition.Checks) != 0 || !strings.Contains(strings.Join(b.Dropped, ""), agentTarget) {
			t.Errorf("%q: %+v, dropped %q", lines, b.Instances, b.Dropped)
		}
	}
	b := r.read(parse(t, "publish 1000>80/tcp\nlabel SERVICE_PORT=8500\nlabel SERVICE_CHECK_HTTP=/"))
	if c := b.Instances[0].Definition.Checks; len(c) != 1 || c[0].HTTP != "http://192.0.2.1:1000/" {
		t.Errorf("SERVICE_PORT leads the check to %+v", c)
	}
}
