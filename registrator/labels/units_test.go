package labels

import (
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/config"
	"berth/internal/testkit/testutil"
)

func TestDNSName_OneHyphenForEachCharacter(t *testing.T) {
	for name, want := range map[string]string{
		"My_Shop": "my-shop", "a._b": "a--b", "x\xff\xfey": "x--y", "+": "unnamed",
		strings.Repeat("a", 70): strings.Repeat("a", 63),
	} {
		b := &builder{locator: locator{keys: readSettings(&Container{}, false, nil)}}
		if got := b.dnsName(name).dns; got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

// checksOf builds a container with one published port and the given lines, and returns its
// checks and what was dropped.
func checksOf(t *testing.T, change func(*Options), lines string) ([]*berth.CheckDefinition, string) {
	t.Helper()
	r := testReader(t, change)
	b := r.read(parse(t, "publish 1000>80/tcp\nlabel SERVICE_NAME=web\n"+lines))
	if len(b.Instances) != 1 {
		t.Fatalf("%d instances: %+v", len(b.Instances), b)
	}
	out := b.Instances[0].Definition.Checks
	if b.Instances[0].Heartbeat != nil {
		out = append(out, b.Instances[0].Heartbeat)
	}
	return out, strings.Join(b.Dropped, "\n")
}

func TestChecks(t *testing.T) {
	id := strings.Repeat("ab", 32)
	sec := func(n int) berth.Duration { return berth.Duration(time.Duration(n) * time.Second) }
	base := func(tg berth.CheckTarget) berth.CheckDefinition {
		if tg.Interval == 0 && tg.TTL == 0 {
			tg.Interval, tg.Timeout = sec(10), sec(10)
		}
		return berth.CheckDefinition{ID: "service:host:c:80", ServiceID: "host:c:80", Name: "Service 'web' check",
			CheckTarget: tg}
	}
	allowAll := func(c *Options) { c.AllowScriptChecks, c.AllowForeignTargets = true, true }
	allowMethods := func(c *Options) { c.AllowCheckMethods = true }
	foreign := func(d berth.CheckDefinition) berth.CheckDefinition { d.ForeignTargets = true; return d }
	for name, tc := range map[string]struct {
		change func(*Options)
		lines  string
		want   berth.CheckDefinition
		none   string // no check, with this in the report
	}{
		"http":            {lines: "label SERVICE_80_CHECK_HTTP=/health\nlabel SERVICE_80_CHECK_HTTP_METHOD=HEAD", want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/health", Method: "HEAD"})},
		"http, no slash":  {lines: "env SERVICE_CHECK_HTTP=@evil/x", want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/@evil/x"})},
		"https":           {lines: "label SERVICE_CHECK_HTTPS=/h\nlabel SERVICE_CHECK_TLS_SKIP_VERIFY=1\nlabel SERVICE_CHECK_TLS_SERVER_NAME=x", want: base(berth.CheckTarget{HTTP: "https://192.0.2.1:1000/h", TLSSkipVerify: true, TLSServerName: "x"})},
		"http goes first": {lines: "label SERVICE_CHECK_TCP=true\nlabel SERVICE_CHECK_HTTP=/", want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/"})},
		"header and body": {change: allowMethods, lines: `label SERVICE_CHECK_HTTP=/
			label SERVICE_CHECK_HEADER={"A":["b","c"],"D":"e"}
			label SERVICE_CHECK_BODY=x
			label SERVICE_CHECK_DISABLE_REDIRECTS=true`, want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/", Body: "x", DisableRedirects: true, Header: map[string][]string{"A": {"b", "c"}, "D": {"e"}}})},
		"variables":           {lines: "label SERVICE_CHECK_HTTP=/$SERVICE_NAME/${CONTAINER_PORT}/$SERVICE_PORTX/$$SERVICE_IP/$OTHER", want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/web/80/1000X/$SERVICE_IP/$OTHER"})},
		"tcp":                 {lines: "label SERVICE_CHECK_TCP=true", want: base(berth.CheckTarget{TCP: "192.0.2.1:1000"})},
		"tcp other port":      {lines: "publish 1001>81/tcp\nlabel SERVICE_81_IGNORE=1\nlabel SERVICE_CHECK_TCP=1001", want: base(berth.CheckTarget{TCP: "192.0.2.1:1001"})},
		"tcp port of others":  {lines: "label SERVICE_CHECK_TCP=22", none: "not allowed here"},
		"tcp inside":          {lines: "network bridge 172.17.0.2\nlabel SERVICE_CHECK_TCP=172.17.0.2:9", want: base(berth.CheckTarget{TCP: "172.17.0.2:9"})},
		"metadata service":    {lines: "label SERVICE_IP=169.254.169.254\nlabel SERVICE_CHECK_HTTP=/latest/meta-data", want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/latest/meta-data"})},
		"other host":          {lines: "label SERVICE_IP=198.51.100.1\nlabel SERVICE_CHECK_HTTP=/x", want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/x"})},
		"own API":             {lines: "label SERVICE_IP=127.0.0.1\nlabel SERVICE_PORT=8500\nlabel SERVICE_CHECK_HTTP=/v1/agent/self", want: base(berth.CheckTarget{HTTP: "http://192.0.2.1:1000/v1/agent/self"})},
		"PUT":                 {lines: "label SERVICE_CHECK_HTTP=/\nlabel SERVICE_CHECK_HTTP_METHOD=PUT", none: "GET or HEAD only (allow_check_methods)"},
		"PUT allowed":         {change: allowMethods, lines: "label SERVICE_CHECK_HTTPS=/\nlabel SERVICE_CHECK_HTTPS_METHOD=put", want: base(berth.CheckTarget{HTTP: "https://192.0.2.1:1000/", Method: "PUT"})},
		"body":                {lines: "label SERVICE_CHECK_HTTP=/\nlabel SERVICE_CHECK_BODY=x", none: "send no body (allow_check_methods)"},
		"port of the host":    {lines: "label SERVICE_PORT=22\nlabel SERVICE_CHECK_GRPC=true", want: base(berth.CheckTarget{GRPC: "192.0.2.1:1000"})},
		"threshold order":     {lines: "label SERVICE_CHECK_TCP=1\nlabel SERVICE_CHECK_FAILURES_BEFORE_WARNING=3", want: base(berth.CheckTarget{TCP: "192.0.2.1:1000"})},
		"tcp foreign":         {lines: "label SERVICE_CHECK_TCP=10.0.0.1:22", none: "not allowed here"},
		"tcp foreign allowed": {change: allowAll, lines: "label SERVICE_CHECK_TCP=10.0.0.1:22", want: foreign(base(berth.CheckTarget{TCP: "10.0.0.1:22"}))},
		"metadata, allowed":   {change: allowAll, lines: "label SERVICE_CHECK_TCP=100.100.100.200:80", none: "metadata service of Alibaba"},
		"tcp off":             {lines: "label SERVICE_CHECK_TCP=false", none: ""},
		"udp":                 {lines: "publish 1002>80/udp\nlabel SERVICE_80_UDP_IGNORE=1\nlabel SERVICE_CHECK_UDP=true", want: base(berth.CheckTarget{UDP: "192.0.2.1:1002"})},
		"grpc":                {lines: "label SERVICE_CHECK_GRPC=true\nlabel SERVICE_CHECK_GRPC_USE_TLS=true\nlabel SERVICE_CHECK_TLS_SKIP_VERIFY=yes", want: base(berth.CheckTarget{GRPC: "192.0.2.1:1000", GRPCUseTLS: true, TLSSkipVerify: true})},
		"grpc service":        {lines: "label SERVICE_CHECK_GRPC=my.Service", want: base(berth.CheckTarget{GRPC: "192.0.2.1:1000/my.Service"})},
		"ttl":                 {lines: "label SERVICE_CHECK_TTL=30", want: base(berth.CheckTarget{TTL: sec(30)})},
		"script":              {lines: "label SERVICE_CHECK_SCRIPT=x", none: "script checks on the host are off"},
		"script allowed": {change: allowAll, lines: `label SERVICE_CHECK_SCRIPT=curl -f "http://$SERVICE_IP:$SERVICE_PORT/a b" 'x y'`,
			want: foreign(base(berth.CheckTarget{ScriptArgs: []string{"curl", "-f", "http://192.0.2.1:1000/a b", "x y"}}))},
		"exec":       {lines: "label SERVICE_CHECK_DOCKER=test -f /ok", want: base(berth.CheckTarget{DockerContainerID: id, ScriptArgs: []string{"/bin/sh", "-c", "test -f /ok"}})},
		"exec shell": {lines: "label SERVICE_CHECK_DOCKER=x\nlabel SERVICE_CHECK_SHELL=/bin/bash", want: base(berth.CheckTarget{DockerContainerID: id, ScriptArgs: []string{"/bin/bash", "-c", "x"}})},
		"exec argv":  {lines: "label SERVICE_CHECK_DOCKER=/app -probe '/a b'\nlabel SERVICE_CHECK_DOCKER_SHELL=none", want: base(berth.CheckTarget{DockerContainerID: id, ScriptArgs: []string{"/app", "-probe", "/a b"}})},
		"cmd":        {lines: "env SERVICE_CHECK_CMD=/check.sh", want: base(berth.CheckTarget{DockerContainerID: id, ScriptArgs: []string{"/bin/sh", "-c", "/check.sh"}})},
		"exec off":   {change: func(c *Options) { no := false; c.AllowExecChecks = &no }, lines: "label SERVICE_CHECK_DOCKER=x", none: "checks inside containers are off"},
		"timing":     {lines: "label SERVICE_CHECK_TCP=1\nlabel SERVICE_CHECK_INTERVAL=5\nlabel SERVICE_CHECK_DEREGISTER_AFTER=10s", want: base(berth.CheckTarget{TCP: "192.0.2.1:1000", Interval: sec(5), Timeout: sec(5), DeregisterCriticalServiceAfter: sec(60)})},
		"clamped":    {lines: "label SERVICE_CHECK_TCP=1\nlabel SERVICE_CHECK_INTERVAL=1ms\nlabel SERVICE_CHECK_TIMEOUT=30s", want: base(berth.CheckTarget{TCP: "192.0.2.1:1000", Interval: sec(1), Timeout: sec(30)})},
	} {
		t.Run(name, func(t *testing.T) {
			got, dropped := checksOf(t, tc.change, tc.lines)
			if tc.want.ID == "" {
				if len(got) != 0 || !strings.Contains(dropped, tc.none) {
					t.Fatalf("checks %+v, dropped %q", got, dropped)
				}
				return
			}
			if len(got) != 1 || !reflect.DeepEqual(*got[0], tc.want) {
				t.Fatalf("got  %+v\nwant %+v\ndropped %s", got[0], tc.want, dropped)
			}
		})
	}
}

func TestMoreChecks(t *testing.T) {
	got, _ := checksOf(t, nil, `label SERVICE_CHECK_TCP=true
		label SERVICE_CHECK_INITIAL_STATUS=passing
		label SERVICE_CHECK_NAME=first
		label SERVICE_CHECK_NOTES=why
		label SERVICE_CHECK_SUCCESS_BEFORE_PASSING=2
		label SERVICE_CHECK_FAILURES_BEFORE_CRITICAL=3
		label SERVICE_CHECK_3_HTTP=/x
		label SERVICE_CHECK_3_INTERVAL=2s`)
	if len(got) != 2 || got[1].ID != "service:host:c:80:3" || got[1].HTTP != "http://192.0.2.1:1000/x" || got[1].Interval.D() != 2*time.Second {
		t.Fatalf("second check: %+v", got)
	}
	c := got[0]
	if c.Status != "passing" || c.Name != "first" || c.Notes != "why" || c.SuccessBeforePassing != 2 || c.FailuresBeforeCritical != 3 {
		t.Fatalf("first check: %+v", c)
	}
	got, _ = checksOf(t, nil, "label SERVICE_CHECK_TTL=30s\nlabel SERVICE_CHECK_TTL_FROM=docker")
	if len(got) != 1 || !got[0].Passive || got[0].Type != berth.CheckTTL {
		t.Fatalf("TTL that docker beats: %+v", got)
	}
}

func TestExpand(t *testing.T) {
	v := variables{"SERVICE_IP": "1.2.3.4", "SERVICE_ID": "id", "NODE": "n"}
	for in, want := range map[string]string{
		"": "", "$": "$", "$$": "$", "$SERVICE_IP": "1.2.3.4", "${SERVICE_IP}:$SERVICE_ID": "1.2.3.4:id", "${OTHER}": "${OTHER}", "${": "${",
		"$NODES": "nS", "$$NODE": "$NODE", "a$NODE$NODE": "ann", "${NODE": "${NODE",
	} {
		if got := v.expand(in); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

func TestSplitWords(t *testing.T) {
	for in, want := range map[string][]string{
		"": nil, " a  b ": {"a", "b"}, `a 'b c' "d 'e"`: {"a", "b c", "d 'e"}, `a\ b`: {"a b"}, `""`: {""}, `x""y`: {"xy"}, `'a\'`: {`a\`},
	} {
		if got, err := splitWords(in); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %q, %v", in, got, err)
		}
	}
	if _, err := splitWords("a 'b"); err == nil {
		t.Error("an open quote is taken")
	}
}

func TestImageNames(t *testing.T) {
	for ref, want := range map[string]string{"redis": "redis", "redis:7": "redis", "h:5000/a/redis:7@sha256:ab": "redis", "redis@sha256:ab": "redis",
		"sha256:" + strings.Repeat("a", 64): "", strings.Repeat("a", 64): "", "deadbeef": "deadbeef", "h:5000/x": "x"} {
		if got := imageName(ref); got != want {
			t.Errorf("%s: %q, want %q", ref, got, want)
		}
	}
}

func TestKeyLimits(t *testing.T) {
	c := parse(t, "publish 1000>80/tcp")
	for i := range 300 {
		c.Labels["SERVICE_K"+strings.Repeat("x", i)] = "v"
	}
	b := testReader(t, nil).read(c)
	meta := b.Instances[0].Definition.Meta
	if len(meta) > maxMetaPairs || len(b.Dropped) == 0 {
		t.Fatalf("%d pairs, %d dropped", len(meta), len(b.Dropped))
	}
}

func FuzzParseKey(f *testing.F) {
	for _, s := range []string{"SERVICE_NAME", "SERVICE_80_NAME", "SERVICE_53_udp_NAME", "SERVICE_1-2_TCP_X", "SERVICE_", "SERVICE_0080_a", "SERVICE_70000_X", "SERVICE_9-1_X", "SERVICE_80_", "SERVICE__"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, name string) {
		for _, parse := range []func(string) (scope, string, bool){parseKey, parseKeyCompat} {
			sc, field, ok := parse(name)
			if !ok {
				continue
			}
			if field != strings.ToLower(field) {
				t.Fatalf("%q: field %q is not lower-case", name, field)
			}
			if field == "" || (sc.lo > 0 && (sc.hi < sc.lo || sc.hi > 65535)) {
				t.Fatalf("%q: %+v %q", name, sc, field)
			}
			if sc.rank() < 0 {
				t.Fatalf("%q: rank %d", name, sc.rank())
			}
		}
	})
}

// FuzzSettings feeds any label and variable through everything that reads them.
func FuzzSettings(f *testing.F) {
	f.Add("SERVICE_CHECK_HTTP", "/x", "SERVICE_NAME=web")
	f.Add("SERVICE_PORTS", "1-4000,5/udp", "SERVICE_80_WEIGHT=-1")
	f.Add("SERVICE_CHECK_HEADER", "{", "SERVICE_CHECK_SCRIPT='")
	f.Add("SERVICE_ADDRESS", "iface:", "SERVICE_TAGS={{.}}")
	f.Fuzz(func(t *testing.T, key, value, env string) {
		for _, profile := range []string{profileNative, ProfileRegistrator} {
			r := testReader(t, func(c *Options) {
				c.Profile, c.AllowScriptChecks, c.AllowTagTemplates = profile, true, true
			})
			c := parse(t, "publish 1000>80/tcp\nexpose 81/udp\nnetwork bridge 172.17.0.2")
			c.Labels[key] = value
			c.Env = []string{env}
			b := r.read(c)
			for _, in := range b.Instances {
				if in.Definition.Name == "" || in.Definition.ID == "" || len(in.Definition.Meta) > maxMetaPairs {
					t.Fatalf("%+v", in.Definition)
				}
				for k := range in.Definition.Meta {
					if metaKey(k) != k {
						t.Fatalf("metadata key %q", k)
					}
				}
			}
		}
	})
}

// The reason shown for a container is the one that its author can change.
func TestMainReason(t *testing.T) {
	for text, want := range map[string]string{
		"expose 53/udp\nexpose 443/tcp":                                                     reasonNotPublished + " the port is not published on the host (-p), and address mode is published",
		"expose 53/udp\npublish 127.0.0.1:1000>80/tcp":                                      reasonLoopback + " 80/tcp: published on loopback only, which other hosts cannot reach",
		"expose 53/udp\npublish 1000>80/tcp\nlabel SERVICE_NAME=a\nlabel SERVICE_ID=consul": reasonBadID + " 80/tcp: the ID consul is that of this host's own server",
		"expose 53/udp\npublish 1000>80/tcp\nlabel SERVICE_80_IGNORE=yes":                   reasonIgnored + " 80/tcp: label SERVICE_80_IGNORE",
	} {
		b := testReader(t, nil).read(parse(t, text))
		testutil.Equal(t, b.Reason+" "+b.Detail, want)
	}
}

func TestNoAddress_NamesTheRemedy(t *testing.T) {
	f := testReader(t, nil)
	f.host.IPv6 = netip.Addr{}
	for text, want := range map[string]string{
		"publish 1000>80/tcp\nlabel SERVICE_ADDRESS_FAMILY=ipv6":                                              "advertise_addr_ipv6",
		"net host\nexpose 80/tcp\nlabel SERVICE_ADDRESS_FAMILY=ipv6":                                          "advertise_addr_ipv6",
		"publish [::]:1000>80/tcp":                                                                            "advertise_addr_ipv6",
		"publish 192.0.2.1:1000>80/tcp\nlabel SERVICE_ADDRESS_FAMILY=ipv6":                                    "advertise_addr_ipv6",
		"publish [2001:db8::1]:1000>80/tcp":                                                                   "not published on an address of family ipv4; SERVICE_ADDRESS_FAMILY",
		"expose 80/tcp\nnetwork bridge 10.0.0.2\nlabel SERVICE_INTERNAL=1\nlabel SERVICE_ADDRESS_FAMILY=ipv6": "no address of family ipv6 in network bridge; SERVICE_ADDRESS_FAMILY",
	} {
		b := f.read(parse(t, text))
		if b.Reason != reasonNoAddress || !strings.Contains(b.Detail, want) {
			t.Errorf("%q: %s: %s", text, b.Reason, b.Detail)
		}
	}
}

func TestIgnoreFalse_IsSaid(t *testing.T) {
	b := testReader(t, nil).read(parse(t, "publish 1000>80/tcp\nlabel SERVICE_IGNORE=false"))
	testutil.Equal(t, b.Dropped, []string{"label SERVICE_IGNORE=false: registered all the same; for gliderlabs/registrator any text meant yes"})
}

func TestYesOrNo_NeitherIsSaid(t *testing.T) {
	text := "publish 1000>80/tcp"
	keys := []string{"DEREGISTER_ON_STOP", "INTERNAL", "ENABLE_TAG_OVERRIDE", "CHECK_DOCKER_HEALTH"}
	for _, k := range keys {
		text += "\nlabel SERVICE_" + k + "=maybe"
	}
	b := testReader(t, nil).read(parse(t, text))
	for i, k := range keys {
		testutil.Equal(t, b.Dropped[i], "label SERVICE_"+k+"=maybe: want true or false")
	}
	b = testReader(t, nil).read(parse(t, "label SERVICE_PORTLESS=maybe"))
	testutil.Equal(t, b.Dropped, []string{"label SERVICE_PORTLESS=maybe: want true or false"})
}

func TestBadPort(t *testing.T) {
	for name, want := range map[string]bool{
		"SERVICE_99999_NAME": true, "SERVICE_0_NAME": true, "SERVICE_90-80_NAME": true, "SERVICE_-1_NAME": true,
		"SERVICE_80_NAME": false, "SERVICE_080_NAME": false, "SERVICE_80-90_UDP_NAME": false, "SERVICE_NAME": false,
		"SERVICE_CHECK_HTTP": false, "SERVICE_99999": false,
	} {
		if _, bad := badPort(name); bad != want {
			t.Errorf("%s: bad is %v, want %v", name, bad, want)
		}
	}
}

func TestReader_WithNil(t *testing.T) {
	var o Options
	o.Tags, o.AllowTemplateHTTP = `{{httpGet "x" | printf "%s"}}`, true
	testutil.NoError(t, config.Complete(&o))
	r, err := NewReader(o, nil)
	testutil.NoError(t, err)
	if tags, err := r.Tags(nil); err == nil {
		t.Errorf("without a way to fetch the URL, the tags are %q", tags)
	}
	testutil.Equal(t, r.Admits(nil), true)
}

func TestNewReader_RefusesBrokenExpressions(t *testing.T) {
	for option, naming := range map[string]Naming{"tags: ": {Tags: "{{"}, "constraint: ": {Constraint: "name"}} {
		if _, err := NewReader(Options{Naming: naming}, nil); err == nil || !strings.HasPrefix(err.Error(), option) {
			t.Errorf("%s%v", option, err)
		}
	}
}
