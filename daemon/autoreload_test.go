package daemon

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/daemon/options"
	"berth/internal/testkit/testutil"
)

func TestAutoReload_WaitsForTheWholeFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "berth.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte("{}"), 0o600))
	var sources options.Sources
	flags := flag.NewFlagSet("agent", flag.ContinueOnError)
	options.AgentFlags(flags, &sources)
	testutil.NoError(t, flags.Parse([]string{"-dev", "-config-file", file}))
	cfg, err := options.Load(sources)
	testutil.NoError(t, err)

	synctest.Test(t, func(t *testing.T) {
		d := &daemon{cfg: cfg, log: testutil.Logger(t), reporter: &hostReporter{}}
		d.applied.Store(cfg)
		testutil.Start(t, d.autoReload)
		// The file is never valid, so every reload shows as a failed one.
		for size := range 10 {
			synctest.Wait()
			testutil.Equal(t, d.reporter.reloadFailed.Load(), false)
			testutil.NoError(t, os.WriteFile(file, []byte("services: ["+strings.Repeat(" ", size)), 0o600))
			time.Sleep(autoReloadEvery / 2)
		}
		time.Sleep(2 * autoReloadEvery)
		testutil.Equal(t, d.reporter.reloadFailed.Load(), true)
	})
}
