package options

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestLoad_WarnsOfWhatInitsFileOverrides(t *testing.T) {
	const byInit = "data_dir: /data\nbind_addr: 127.0.0.1\nserver: false\nbootstrap_expect: 0\ndomain: consul\ndatacenter: dc1\n" +
		"acl: {default_policy: deny}\nretry_join: [127.0.0.2]\nnode_meta: {rack: a}\nbackup: {directory: ''}\n"
	const removeThere, removeHere = "remove the key from zz-init.yaml", "for `berth init` to change"
	for _, c := range []struct{ file, text, key, remedy string }{
		{"site.yaml", "domain: lon", "domain", removeThere},
		{"site.hcl", `acl_default_policy = "allow"`, "acl.default_policy", removeThere},
		{"berth.yaml", "node_meta: {rack: b, row: c}", "node_meta.rack", removeThere},
		{"berth.yaml", "datacenter: lon", "datacenter", removeHere},
		{"berth.yaml", "server: true\nbootstrap_expect: 3", "bootstrap_expect", removeHere},
		{"site.yaml", "server: true", "server", removeHere},

		{"berth.yaml", "server: true\nbootstrap_expect: 1", "", ""},
		{"site.yaml", "domain: Consul.\ndatacenter: dc1\nretry_join: [127.0.0.3]\nlog_level: debug\nbackup: {directory: /b}", "", ""},
		{"00-defaults.yaml", "domain: lon", "", ""},
		{"zzz.yaml", "domain: lon", "", ""},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{c.file: c.text, "zz-init.yaml": byInit} {
			testutil.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		var got []string
		for _, w := range load(t, "-config-dir", dir).Warnings {
			if strings.Contains(w, "zz-init.yaml") {
				got = append(got, strings.ReplaceAll(w, dir, "DIR"))
			}
		}
		want := c.key + " in DIR/" + c.file + " is ignored, because DIR/zz-init.yaml overrides it"
		isRight := len(got) == 1 && strings.HasPrefix(got[0], want) && strings.Contains(got[0], c.remedy)
		if silent := c.key == "" && got == nil; !silent && !isRight {
			t.Errorf("%s with %q: %q", c.file, c.text, got)
		}
	}
}
