package dnsproxy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"

	"golang.org/x/text/encoding/unicode"
)

func TestFiles_AsPeopleSaveThem(t *testing.T) {
	utf16 := func(text string) string {
		out, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		testutil.NoError(t, err)
		return out
	}
	for name, save := range map[string]func(string) string{
		"BOM":              func(text string) string { return "\ufeff" + text },
		"CR":               strings.NewReplacer("\n", "\r").Replace,
		"CRLF":             strings.NewReplacer("\n", "\r\n").Replace,
		"UTF-16":           utf16,
		"no-break spaces":  strings.NewReplacer(" ", "\u00a0").Replace,
		"zero-width space": strings.NewReplacer(" ", "\u200b ").Replace,
	} {
		t.Run(name, func(t *testing.T) {
			write := func(text string) string {
				path := filepath.Join(t.TempDir(), "file")
				testutil.NoError(t, os.WriteFile(path, []byte(save(text)), 0o600))
				return path
			}
			hosts := write("10.5.0.1 one.lan # first\n10.5.0.2 two.lan\n")
			resolv := write("nameserver 127.0.0.1\n# second\nnameserver 127.0.0.2\nsearch a.lan b.lan\n")
			s := start(t, sample(), func(c *Config) { c.Static.HostsFiles = []string{hosts} })
			for name, want := range map[string]string{"one.lan": "10.5.0.1", "two.lan": "10.5.0.2"} {
				got, err := s.Resolve(t.Context(), name, "A")
				testutil.NoError(t, err)
				testutil.Equal(t, len(got.Answers), 1)
				testutil.Equal(t, got.Answers[0].Data, want)
			}
			testutil.Equal(t, strings.Join(s.readResolvConf(resolv), " "), "127.0.0.1:53 127.0.0.2:53")
			testutil.Equal(t, strings.Join(searchDomains(resolv), " "), "a.lan b.lan")
		})
	}
}

// Kubernetes mounts each file of a ConfigMap as a link.
func TestHostsFiles_FollowLinksAndSkipBackups(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{".data", "#a#", "a~", "b"} {
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	testutil.NoError(t, os.Symlink(".data", filepath.Join(dir, "a")))
	testutil.NoError(t, os.Symlink("gone", filepath.Join(dir, "c")))
	got := strings.Join(hostsFiles([]string{dir}), " ")
	testutil.Equal(t, strings.ReplaceAll(got, dir+"/", ""), "a b")
}
