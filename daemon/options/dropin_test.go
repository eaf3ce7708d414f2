package options

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestFiles_MeanWhatYAMLMeans(t *testing.T) {
	for _, x := range [][3]string{
		{"json", "\t" + `{"pid_file": "\/a\ud83d\ude00//#,]"}`, "pid_file: '/a😀//#,]'"},
		{"json", `{"ports": {"dns": 1}, "ports": {"http": 8080.0}}`, "ports: {http: 8080}"},
		{"json", "// a\r{\"retry_join\": [\"a\", // b\r\"c\",] # d\r}", "retry_join: [a, c]"},
		{"json", "\ufeff{\u00a0\"pid_file\": [\"“a\u00a0b”\"]}", `pid_file: "“a\u00a0b”"`},
		{"json", "{pid_file: 'a', node_meta: {u: http://b}}", "pid_file: a\nnode_meta: {u: 'http://b'}"},
		{"json", `{"LOG_LEVEL": "err", "retry_interval": "0s"}`, "log_level: error"},
		{"hcl", `pid_file = "a" pid_file = "b"`, "pid_file: b"},
		{"hcl", `retry_join = ["a"] retry_join = ["b"]`, "retry_join: [a, b]"},
		{"hcl", "pid_file\u00a0=\u00a0<<E\n“a\u00a0b”\nE", `pid_file: "“a\u00a0b”\n"`},
		{"hcl", "performance { enable_xds_load_balancing = true }", ""},
		{"hcl", "limits { rpc_max_conns_per_client = -1 }", "limits: {rpc_max_conns_per_client: 0}"},
	} {
		got := load(t, "-dev", "-config-file", write(t, "c."+x[0], x[1]))
		reload, restart := got.Changed(load(t, "-dev", "-config", x[2]))
		if differ := append(reload, restart...); len(differ) > 0 {
			t.Errorf("%q: %v differ", x[1], differ)
		}
	}
}

func TestFiles_ErrorsNameTheCause(t *testing.T) {
	for _, x := range [][3]string{
		{"json", "{\n\"pid_file\": “a”}", ":2: this line has a curly quote"},
		{"json", "{\n\"pid_file\": \"a”\n}", "curly quote"},
		{"json", "{\"pid_file\": \"a\"\n\"ui\": true}", ":2: invalid character"},
		{"json", "/*\n*/{\n\"serevr\": true}", ":3: invalid config key"},
		{"json", "{retry_join: [\"a\", // b\n\"c\"]}", "must start with #"},
		{"hcl", "pid_file = “a”", "curly quote"},
		{"yaml", "ports:\n\tdns: 1", "not tabs"},
		{"yaml", "pid_file: “a”", "curly quote"},
		{"yaml", "retry_join:\n  -\u00a0a", ":2: this line has a no-break"},
		{"yaml", "ui: true\npid_file:\u00a0a", ":2: this line has a no-break"},
	} {
		_, err := Validate([]string{write(t, "c."+x[0], x[1])})
		wantError(t, err, x[2])
	}
}

// Any text survives as a JSON string, and no text makes the readers panic.
func FuzzJSON(f *testing.F) {
	f.Add("{\"a\": [1, // “b”\u00a0\n],}")
	f.Fuzz(func(t *testing.T, text string) {
		var src Sources
		src.Inline = []string{text}
		_, _ = table().Read(src.Sources)
		text = strings.ToValidUTF8(text, "")
		document, _ := json.Marshal(map[string]string{"pid_file": text})
		src.Inline = []string{string(document)}
		given, err := table().Read(src.Sources)
		testutil.NoError(t, err)
		testutil.Equal(t, given.Text("pid_file"), text)
	})
}

func TestLoad_ConsulsOrderAndFormat(t *testing.T) {
	dir := configDir(t, map[string]string{
		"a.conf": `node_name = "dir" pid_file = "dir" acl { default_policy = "allow" }`,
	})
	file := write(t, "b.json", `node_name = "file" acl_default_policy = "deny" acl_datacenter = "a"`)
	c := load(t, "-dev", "-config-dir", dir, "-config-file", file, "-config-format", "hcl",
		"-hcl", `datacenter = "a"`, "-datacenter", "flag")
	testutil.Equal(t, []string{c.Node.Name, c.Node.PIDFile, c.Node.Datacenter, c.ACL.Mode()},
		[]string{"file", "dir", "a", berth.ACLDeny})
}

func TestLoad_ConsulsValues(t *testing.T) {
	c := load(t, "-dev", "-hcl", `ports { https = 0 http = 0 dns = 0 }
		dns_config { max_stale = "1s" }
		recursors = ["localhost:54"]
		retry_join = ["exec=list -f {{.IP}} provider=a"]
		check { id = "disk" ttl = "5s" }
		services = [{ name = "a" port = 1 }, { name = "a" port = 2 }]`)
	testutil.Equal(t, len(slices.Concat(c.Addrs.HTTP, c.Addrs.HTTPS, c.Addrs.DNS)), 0)
	testutil.Equal(t, c.DNS.Zone.MaxStale, minMaxStale)
	testutil.Equal(t, slices.Contains(c.DNS.Forward.Upstreams, "127.0.0.1:54"), true)
	testutil.Equal(t, c.Store.Join.LAN, []string{"exec=list -f {{.IP}} provider=a"})
	testutil.Equal(t, c.Definitions.Checks[0].Name, "disk")
	testutil.Equal(t, c.Definitions.Services, []berth.ServiceDefinition{{ID: "a", Name: "a", Port: 2}})
}

func TestLoad_ACLsWithoutAKeyOnlyAlone(t *testing.T) {
	file := write(t, "c.hcl", "")
	lone := []string{"-server", "-bootstrap-expect=1", "-data-dir", t.TempDir(), "-config-file", file}
	open := load(t, lone...)
	testutil.NoError(t, os.WriteFile(file, []byte(denyHCL), 0o600))
	_, err := open.Reload()
	wantError(t, err, "restart it")
	testutil.Equal(t, load(t, lone...).Store.Isolated, true)
	for _, flag := range []string{"-bootstrap-expect=3", "-retry-join=b", "-retry-join-wan=b"} {
		_, err := Load(sources(t, nil, append(lone, flag)...))
		wantError(t, err, "berth keygen")
	}
}

func TestLoad_ValuesThatConsulIgnores(t *testing.T) {
	c := load(t, "-dev", "-hcl", `acl_enforce_version_8 = true
		check { name = "a" alias_service = "web" interval = "5s" }
		check { name = "b" ttl = "5s" timeout = "-1s" failures_before_critical = -1
			deregister_critical_service_after = "-1s" }`)
	testutil.NoError(t, c.CheckDefinitions(false))
	alias, ttl := c.Definitions.Checks[0], c.Definitions.Checks[1]
	testutil.Equal(t, alias.Kind(), berth.CheckAlias)
	testutil.Equal(t, ttl.DeregisterCriticalServiceAfter.D(), time.Duration(0))
}

func TestValidate_TemplateForAnotherHost(t *testing.T) {
	file := write(t, "c.hcl", `advertise_addr = "{{ GetInterfaceIP \"absent0\" }}"`)
	c, err := Validate([]string{file})
	testutil.NoError(t, err)
	testutil.Equal(t, strings.Contains(strings.Join(c.Warnings, "\n"), "no agent can start here"), true)

	src := sources(t, nil, "-dev", "-config-file", file)
	src.Host = nil
	_, err = Load(src)
	wantError(t, err, "gives no address on this host")
}

func TestFiles_WarnOfPastedCharactersInStrings(t *testing.T) {
	for text, want := range map[string]string{
		`retry_join = ["a”, “b"]`:              "c.hcl:1: retry_join[0] is one string with curly quotes",
		"service { name = \"web\u00a0\" }":     "name begins or ends with a no-break",
		"node_meta { a = \"the “b\u00a0c”\" }": "",
	} {
		got := strings.Join(load(t, "-dev", "-config-file", write(t, "c.hcl", text)).Warnings, "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
