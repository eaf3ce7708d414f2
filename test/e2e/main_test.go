//go:build e2e

package e2e

import (
	"os"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testagent"
)

func TestMain(m *testing.M) {
	testagent.KeepRoutes() // agents check containers on the bridges of the engines
	os.Exit(dockertest.Main(m))
}
