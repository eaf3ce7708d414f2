//go:build e2e

package docs

import (
	"fmt"
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	// Docker creates this source of a mount in compose/one-host, if the machine lacks it.
	const stateDir = "/var/lib/berth"
	_, missing := os.Stat(stateDir)
	code := m.Run()
	if missing != nil {
		_ = os.Remove(stateDir)
	}
	fmt.Printf("%d commands of the pages for users ran\n", ran.Load())
	os.Exit(code)
}
