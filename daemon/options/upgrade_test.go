package options

import (
	"fmt"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func warns(c *Config, text string) bool {
	return strings.Contains(strings.Join(c.Warnings, "\n"), text)
}

func TestDefinitions_AboveALimitOnlyWarn(t *testing.T) {
	long := strings.Repeat("x", 5000)
	for document, warning := range map[string]bool{
		"service: {name: a, tags: [" + long + "]}": false,
		"service: {name: " + long + "}":            true,
		"check: {ttl: 1h, name: " + long + "}":     true,
	} {
		c := load(t, "-dev", "-config", document)
		testutil.NoError(t, c.CheckDefinitions(false))
		testutil.Equal(t, warns(c, "the limit is 4096"), warning)
	}
}

func TestConfigFormat_SkipsWhatIsNoConfiguration(t *testing.T) {
	files := map[string]string{
		"a.json": `{"node_name": "new"}`, "b.conf": `{"pid_file": "read"}`,
		"README": "Ask first.", "consul.env": "A=b c", "ca.pem": "-----BEGIN CERTIFICATE-----\nab==\n",
	}
	for _, suffix := range []string{".bak", "~", ".OLD", ".dpkg-dist", ".rpmsave", ".bak.1", ".sample", ".2026-01-02"} {
		files["a.json"+suffix] = `{"node_name": "old"}`
	}
	c := load(t, "-dev", "-config-dir", configDir(t, files), "-config-format", "json")
	testutil.Equal(t, []any{c.Node.Name, c.Node.PIDFile, len(c.Files)}, []any{"new", "read", 2})
	testutil.Equal(t, warns(c, "a.json.bak is skipped") && warns(c, "README is skipped"), true)

	named := load(t, "-dev", "-config-file", write(t, "a.json.bak", files["a.json.bak"]), "-config-format", "yml")
	testutil.Equal(t, named.Node.Name, "old")
	for _, broken := range []string{`{"acl": `, "# closed\nacls { enabled = true }", "Acl {", "acl:\n\tenabled: true"} {
		dir := configDir(t, map[string]string{"acl.conf": broken})
		if _, err := Load(sources(t, nil, "-dev", "-config-dir", dir, "-config-format", "json")); err == nil {
			t.Errorf("%q is skipped", broken)
		}
	}
}

func TestHCLFlag_NamesWhatItOverrides(t *testing.T) {
	c, err := Load(sources(t, []string{"BERTH_PID_FILE=env"}, "-dev", "-node", "flag", "-datacenter", "same",
		"-config", "log_level: warn", "-hcl", `{node_name: hcl, pid_file: hcl, datacenter: same, log_level: error}`))
	testutil.NoError(t, err)
	testutil.Equal(t, c.Node.Name, "hcl")
	for key, want := range map[string]bool{"node_name": true, "pid_file": true, "datacenter": false, "log_level": false} {
		testutil.Equal(t, warns(c, "-hcl overrides "+key), want)
	}
}

func TestACLDatacenter_StopsNoOpenCluster(t *testing.T) {
	server := func(more string) (*Config, error) {
		return Load(sources(t, nil, "-server", "-bootstrap-expect", "3", "-data-dir", "/d",
			"-config", "acl_datacenter: dc1\n"+more))
	}
	for more, mode := range map[string]string{"": berth.ACLOff, "encrypt: MDEyMzQ1Njc4OTAxMjM0NQ==": berth.ACLAllow} {
		c, err := server(more)
		testutil.NoError(t, err)
		testutil.Equal(t, c.ACL.Mode(), mode)
		testutil.Equal(t, warns(c, "ACLs stay off"), mode == berth.ACLOff)
		testutil.Equal(t, warns(c, "turns ACLs on"), mode != berth.ACLOff)
	}
	on, _ := server("encrypt: MDEyMzQ1Njc4OTAxMjM0NQ==")
	if off, _ := server(""); on.checkACLReload(off) == nil {
		t.Error("a reload without the key turns ACLs off")
	}
	for _, more := range []string{"acl_default_policy: deny", "acl_master_token: secret"} {
		if _, err := server(more); !strings.Contains(fmt.Sprint(err), "acl_datacenter turns ACLs on") {
			t.Errorf("%s: %v", more, err)
		}
	}
}
