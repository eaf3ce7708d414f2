package conffile

import (
	"strings"
	"testing"
	"unicode/utf8"

	"berth/daemon/options"
	"berth/internal/config"
)

func TestConfFile_KeepsTheOperatorsLines(t *testing.T) {
	const before = "retry_join:\n- a\n\n# b is new\n- b\n# mine\nserver_name: x\nacl:\n  enabled: true"
	got := Text(before).With("retry_join", []string{"c"}).With("server", true).With("acl", 1)
	if want := "retry_join: [\"c\"]\n# mine\nserver_name: x\nacl: 1\nserver: true\n"; string(got) != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestConfFile_ShowsNoSecret(t *testing.T) {
	before := Text("acl: {tokens: {default: secret}}\n")
	got := before.With("encrypt", "secret").With("server", true).Shown(before)
	if strings.Contains(got, "secret") || !strings.Contains(got, "server: true") {
		t.Error(got)
	}
}

// No value from a server can set another key, and setting a key twice changes nothing.
func FuzzConfFile(f *testing.F) {
	f.Add("log_level: debug\n", "x\"\nserver: true")
	f.Fuzz(func(t *testing.T, text, value string) {
		if once := Text(text).With("domain", value); once.With("domain", value) != once {
			t.Errorf("%q changes again", once)
		}
		file := string(Text("").With("node_meta", map[string]string{"k": value}))
		cfg, err := options.Sources{Sources: config.Sources{Inline: []string{file}}}.Validate()
		if err == nil && utf8.ValidString(value) && (cfg.Store.Server || len(cfg.Node.Meta) != 1) {
			t.Errorf("%q has escaped", value)
		}
	})
}
