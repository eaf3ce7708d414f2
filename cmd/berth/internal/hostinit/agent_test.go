package hostinit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/daemon/options"
	"berth/internal/join/enroll"
	"berth/internal/testkit/testutil"
)

// storedMark is in users' files, so it must not follow a change of everyStart.
const storedMark = "# While this line is here, the agent also reads this directory without a join token.\n"

// joined returns the sources of an agent whose saved settings begin with header.
func joined(t *testing.T, header string) (src options.Sources) {
	dir := t.TempDir()
	src.Files = []string{filepath.Join(dir, "agent.yaml")}
	testutil.NoError(t, os.WriteFile(src.Files[0], []byte("data_dir: "+dir), 0o600))
	testutil.NoError(t, os.Mkdir(filepath.Join(dir, enroll.SettingsDir), 0o700))
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, enroll.SettingsDir, FileName), []byte(header+"datacenter: fra"), 0o600))
	return src
}

func started(t *testing.T, src options.Sources) *options.Config {
	AddSavedSettings(&src)
	cfg, err := src.Validate()
	testutil.NoError(t, err)
	return cfg
}

func TestAddSavedSettings_LeavesOtherSetUpsAlone(t *testing.T) {
	testutil.Equal(t, started(t, joined(t, conffile.Header)).Node.Datacenter, "dc1") // of 0.4.0

	src := joined(t, storedMark)
	testutil.Equal(t, started(t, src).Node.Datacenter, "fra")
	src.Dirs = []string{t.TempDir()} // `berth init` has run since
	testutil.NoError(t, os.WriteFile(filepath.Join(src.Dirs[0], FileName), []byte("datacenter: ams"), 0o600))
	testutil.Equal(t, started(t, src).Node.Datacenter, "ams")
}

func TestAddSavedSettings_LeavesAPipeToTheAgent(t *testing.T) {
	r, w, err := os.Pipe()
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	_, err = w.WriteString("server: true")
	testutil.NoError(t, err)
	testutil.NoError(t, w.Close())
	src := joined(t, storedMark)
	src.Files = append(src.Files, fmt.Sprint("/dev/fd/", r.Fd()))
	cfg := started(t, src)
	testutil.Equal(t, cfg.Node.Datacenter, "fra")
	testutil.Equal(t, cfg.Store.Server, true)
}
