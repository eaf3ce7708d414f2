//go:build releases

package releases

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// addCommand adds a command, its flags and its subcommands, as the help lists them.
func (f facts) addCommand(binary string, command ...string) {
	help, _ := exec.Command(binary, append(slices.Clone(command), "-h")...).CombinedOutput()
	name := strings.Join(command, " ")
	f.add("%s", name)
	for _, m := range matches(`^  (-[\w-]+)(?:[ =]\S+)?$`, string(help)) {
		f.add("%s %s", name, m[1])
	}
	_, list, _ := strings.Cut(strings.ToLower(string(help)), "commands:\n")
	for _, m := range matches(`^    ([a-z][\w-]*)  `, list) {
		f.addCommand(binary, append(slices.Clone(command), m[1])...)
	}
}

func TestCommandsAndFlags(t *testing.T) {
	got := facts{}
	got.addCommand(candidate)
	eachOf(t, sample(), func(t *testing.T, r release) {
		want := facts{}
		want.addCommand(r.binary)
		atLeast(t, "commands and flags", len(want), 500)
		testutil.NoError(t, want.keptIn(got))
	})
}
