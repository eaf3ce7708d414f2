package plain_test

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

func FuzzShell(f *testing.F) {
	for _, name := range append([]string{"", "a\n\n", "\n", "\xff", "a\x00b"}, testutil.OddNames...) {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		shown, _, _ := strings.Cut(plain.Line(plain.Shell(name)), "`")
		shown = strings.Join(strings.Fields(shown), " ")
		want := []string{strings.ReplaceAll(name, "\x00", `\0`)}
		testutil.Equal(t, testutil.ShellWords(t, "bash", shown), want)
		if !strings.HasSuffix(name, "\n") {
			testutil.Equal(t, testutil.ShellWords(t, "sh", shown), want)
		}
	})
}
