package testutil

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// Suites run side by side, and an agent binds its ports long after its test has chosen them.
func TestFreePort_IsNotGivenToAnotherProcess(t *testing.T) {
	const variable = "BERTH_TEST_NEXT_PORT"
	if next, err := strconv.Atoi(os.Getenv(variable)); err == nil {
		portsTried.Store(uint32(next - 1 + lastPort - 2*firstPort))
		fmt.Println(FreePort(t))
		return
	}
	own := FreePort(t)
	other := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
	other.Env = append(os.Environ(), fmt.Sprint(variable, "=", own))
	out, err := other.Output()
	NoError(t, err)
	theirs, err := strconv.Atoi(strings.Fields(string(out))[0])
	NoError(t, err)
	if theirs == own {
		t.Fatalf("both processes got port %d", own)
	}
}
