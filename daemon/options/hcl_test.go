package options

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func configDir(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

const denyHCL = "# closed\nacl {\n  enabled = true // on\n  default_policy = \"deny\"\n}\n"

var hclAndYAML = map[string][2]string{
	"block":         {denyHCL, "acl: {enabled: true, default_policy: deny}"},
	"object":        {`ports = { http = 0x2000, "dns" = -1 }`, "ports: {http: 8192, dns: -1}"},
	"list":          {`retry_join = ["a", "b",]`, "retry_join: [a, b]"},
	"only comments": {"// nothing\n/* at all */", ""},
	"JSON":          {`{"node_name": "x"}`, "node_name: x"},
	"YAML":          {"node_name: x", "node_name: x"},
	"null is text":  {`node_name = "null"`, `node_name: "null"`},
	"heredoc":       {"node_name = <<-END\n  x\n  END", `node_name: "x\n"`},
	"repeated map":  {`node_meta { a = "1" } node_meta { b = 2 }`, "node_meta: {a: 1, b: 2}"},
	"repeated section": {
		`acl { tokens { default = "a" } } acl "tokens" { dns = "b" } acl { enabled = true }`,
		"acl: {enabled: true, tokens: {default: a, dns: b}}",
	},
	"repeated stanza": {
		`service { name = "a" } service { name = "b" } services { name = "c" }`,
		"services: [{name: a}, {name: b}, {name: c}]",
	},
	"list of objects": {
		`services = [{ name = "a", checks = [{ ttl = "5s" }] }, { name = "b" }]`,
		"services: [{name: a, checks: [{ttl: 5s}]}, {name: b}]",
	},
	"two checks": {
		`service { name = "a" check { ttl = "5s" } check { tcp = "a:1" interval = "9s" } }`,
		`service: {name: a, checks: [{ttl: 5s}, {tcp: "a:1", interval: 9s}]}`,
	},
	"watch": {
		`watches { type = "service" service = "a" passingonly = true handler_type = "http"
			http_handler_config { path = "http://a/" header { x = ["1"] } header { y = ["2"] } } }`,
		`watches: [{type: service, service: a, passingonly: true, handler_type: http,
 http_handler_config: {path: "http://a/", header: {x: ["1"], y: ["2"]}}}]`,
	},
}

func TestHCL_MeansWhatYAMLMeans(t *testing.T) {
	for name, texts := range hclAndYAML {
		t.Run(name, func(t *testing.T) {
			got := load(t, "-dev", "-config-dir", configDir(t, map[string]string{"c.hcl": texts[0]}))
			reload, restart := got.Changed(load(t, "-dev", "-config", texts[1]))
			testutil.Equal(t, append(reload, restart...), []string(nil))
		})
	}
}

func TestHCL_DenyHoldsFromEverySource(t *testing.T) {
	for name, text := range map[string]string{
		"LF":   denyHCL,
		"CRLF": strings.ReplaceAll(denyHCL, "\n", "\r\n"),
		"CR":   strings.ReplaceAll(denyHCL, "\n", "\r"),
		"BOM":  "\uFEFF" + denyHCL,
	} {
		dir := configDir(t, map[string]string{"acl.hcl": text, "acl.conf": text})
		for _, source := range [][2]string{
			{"-config-dir", dir},
			{"-config-file", filepath.Join(dir, "acl.hcl")},
			{"-config-file", filepath.Join(dir, "acl.conf")},
			{"-hcl", text},
		} {
			if mode := load(t, "-dev", source[0], source[1]).ACL.Mode(); mode != berth.ACLDeny {
				t.Errorf("%s by %q: the ACL mode is %q", name, source, mode)
			}
		}
	}
}

func TestHCL_MergesByFileNameAndReloads(t *testing.T) {
	dir := configDir(t, map[string]string{
		"1.yaml": "{node_name: one, datacenter: one}",
		"2.hcl":  `node_name = "two" datacenter = "two"`,
		"3.json": `{"node_name": "three"}`,
	})
	c := load(t, "-dev", "-config-dir", dir)
	testutil.Equal(t, []string{c.Node.Name, c.Node.Datacenter}, []string{"three", "two"})

	added := filepath.Join(dir, "4.hcl")
	testutil.NoError(t, os.Symlink("target", added))
	if _, err := c.Reload(); err == nil || !strings.Contains(err.Error(), added) {
		t.Errorf("a dangling link: %v", err)
	}
	testutil.NoError(t, os.WriteFile(added, []byte(`node_name = "four"`), 0o600))
	next, err := c.Reload()
	testutil.NoError(t, err)
	testutil.Equal(t, next.Node.Name, "four")
}

var badHCL = map[string]string{
	"acl {\n enabeld = true\n}":                "2: invalid config key acl.enabeld, did you mean",
	"\nports { http = \"many\" }":              `2: ports.http: "many" is not a whole number`,
	"server = true\nencrypt =":                 "2: a value must follow =",
	"acl { default_policy = } }":               "1: a value must follow =",
	"acl { default_policy = deny }":            "1: a value must follow =",
	"acl { tokens = [\"a\"\n} }":               "1: this [ is not closed before the } in line 2",
	"server = true\n}\nacl { enabled = true }": "2: this } closes nothing",
	"acl {\n enabled = true":                   "3: object expected closing RBRACE",
	"/* open\nacl { enabled = true }":          "3: comment not terminated",
	"ui = true, server: true":                  "1: illegal char",
	"ui = true #\x00":                          "1: the file has NUL bytes",
	`node_name = "\777"`:                       "1: this string is not valid",
	"unix_sockets { mode = 0660 }":             "1: 0660 is octal",
	"node_name = 99999999999999999999":         "1: 99999999999999999999 is not a 64-bit integer",
	"a = " + strings.Repeat("[", 100):          "1: this is nested too deeply: the limit is 64 levels",
}

func TestHCL_ErrorsNameFileAndLine(t *testing.T) {
	for text, want := range badHCL {
		_, err := Validate([]string{configDir(t, map[string]string{"c.hcl": text})})
		if err == nil || !strings.Contains(err.Error(), "c.hcl:"+want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

// Whatever stands before it, the last line of a file takes effect or the file is refused.
func FuzzHCL(f *testing.F) {
	for _, texts := range hclAndYAML {
		f.Add(texts[0])
	}
	for text := range badHCL {
		f.Add(text)
	}
	located := regexp.MustCompile(`inline configuration:\d+: `)
	f.Fuzz(func(t *testing.T, text string) {
		var src Sources
		src.Inline = []string{"ports {}\n" + text + "\npid_file = \"last\"\n"}
		given, err := table().Read(src.Sources)
		if err == nil {
			testutil.Equal(t, given.Text("pid_file"), "last")
		} else if strings.Contains(err.Error(), "inline") && !located.MatchString(err.Error()) {
			t.Errorf("an error without a line: %v", err)
		}
	})
}
