package salvage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

// The mark is that of an earlier report, whose server had come up to some index.
func TestGiveWay_AReportSkipsOnlyWhatAnEarlierOneHasCovered(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("the report needs curl")
	}
	e := stopped(t, new(strings.Builder))
	root, err := hostfs.OpenRoot(e.DataDir)
	testutil.NoError(t, err)
	saved, err := e.readRaft(root, ".", recovery.Baseline{Rows: recovery.Inventory{}})
	testutil.NoError(t, errors.Join(err, root.Close()))

	var keys sync.Map
	cluster := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/kv/"), "/")
		if r.Method == http.MethodPut {
			value, _ := io.ReadAll(r.Body)
			keys.Store(key, string(value))
		} else if value, found := keys.Load(key); found {
			_, _ = fmt.Fprint(w, value)
		} else {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	socket := filepath.Join(e.DataDir, "s")
	testutil.NoError(t, cluster.Listener.Close())
	cluster.Listener, err = net.Listen("unix", socket)
	testutil.NoError(t, err)
	cluster.Start()
	defer cluster.Close()
	repeats := func() bool {
		out, err := exec.Command("sh", "-c", fmt.Sprintf(script, plain.Shell(socket), strings.Join(saved.Report, "\n"))).CombinedOutput()
		testutil.NoError(t, err)
		_, written := keys.LoadAndDelete("mine")
		testutil.Equal(t, strings.Contains(string(out), "an earlier run has covered it"), !written)
		return written
	}
	keys.Store("berth-repeated-1", "1") // before the key was written
	testutil.Equal(t, repeats(), true)
	testutil.Equal(t, repeats(), false)
}

// The export of corrupt files can never work.
func TestGiveWay_AFailedExportIsReportedAtOnceAndFailsNoRun(t *testing.T) {
	var out strings.Builder
	e := Exporter{DataDir: t.TempDir(), Owner: hostfs.Self, Say: func(format string, args ...any) { fmt.Fprintf(&out, format, args...) }}
	root, err := hostfs.OpenRoot(e.DataDir)
	testutil.NoError(t, err)
	for _, dir := range []string{"before-init-1", "before-init-2"} {
		testutil.NoError(t, MarkPending(root, dir, recovery.Baseline{}))
	}
	mark := filepath.Join(e.DataDir, "before-init-1", recovery.PendingFile)
	testutil.NoError(t, errors.Join(root.MkdirAll("before-init-1/raft", 0o700), os.WriteFile(mark, []byte("{"), 0o600), root.Close()))

	testutil.NoError(t, e.Finish())
	testutil.Equal(t, strings.Count(out.String(), "is not exported"), 1)
	info, err := os.Stat(mark)
	testutil.NoError(t, err)
	testutil.Equal(t, time.Since(info.ModTime()) >= recovery.ExportTime, true)
	_, err = os.Stat(filepath.Join(e.DataDir, "before-init-2", recovery.PendingFile)) // its run has moved nothing
	testutil.Equal(t, errors.Is(err, fs.ErrNotExist), true)
}
