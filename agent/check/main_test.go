package check

import (
	"os"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestMain(m *testing.M) { os.Exit(testutil.Main(m, "berth/agent")) }
