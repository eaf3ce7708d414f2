package completion

import (
	"os"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestComplete_PackagesHaveTheInstalledLines(t *testing.T) {
	for shell, line := range map[string]string{"bash": bashCompletion, "zsh": zshCompletion, "fish": fishCompletion} {
		text, err := os.ReadFile("../../../../packaging/completion/berth." + shell)
		testutil.NoError(t, err)
		want := strings.ReplaceAll(line, "BIN", "berth") + "\n"
		testutil.Equal(t, strings.TrimPrefix(string(text), "#compdef berth\n"), want)
	}
}
