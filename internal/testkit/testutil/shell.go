package testutil

import (
	"os/exec"
	"strings"
	"testing"
)

// OddNames mean something to a shell, to a parser of flags, or to whatever displays a command.
var OddNames = []string{
	"a b", "a  b", "it's", `"a"`, "$(echo x)", "a`echo x`b", "a';echo x;'", "-prune", "-h", "--", "-`%s!a", "@a", "*",
	"~", "#a", "{a,b}", `a\'b\`, "a\necho x", "a\t1", "서울 ü", "서울\u00a0a", "a\u202eb", "\x1b[2J",
}

// ShellWords returns the words into which a real shell splits a command. It does not run the command's program.
func ShellWords(t testing.TB, shell, command string) []string {
	t.Helper()
	cmd := exec.Command(shell, "-c", `printf '%s\000' `+command)
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %q: %v: %s", shell, command, err, out)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}
