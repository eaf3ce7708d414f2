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
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

// kvCluster is the key-value API of a cluster. It fails the requests that have a handler in faults.
type kvCluster struct {
	keys   sync.Map
	faults sync.Map // by method and first segment of the key; each applies once
}

func (c *kvCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/kv/"), "/")
	if fault, found := c.faults.LoadAndDelete(r.Method + " " + key); found {
		fault.(func(http.ResponseWriter))(w)
	} else if r.Method == http.MethodPut {
		value, _ := io.ReadAll(r.Body)
		c.keys.Store(key, string(value))
	} else if value, found := c.keys.Load(key); found {
		_, _ = fmt.Fprint(w, value)
	} else {
		w.WriteHeader(http.StatusNotFound)
	}
}

// reportOf returns a function that runs a server's report against c. The further entries precede that of the key "mine".
func reportOf(t *testing.T, c *kvCluster, entries ...string) func() (string, error) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("the report needs curl")
	}
	e := stopped(t, new(strings.Builder))
	root, err := hostfs.OpenRoot(e.DataDir)
	testutil.NoError(t, err)
	saved, err := e.readRaft(root, ".", recovery.Baseline{Rows: recovery.Inventory{}})
	testutil.NoError(t, errors.Join(err, root.Close()))

	cluster := httptest.NewUnstartedServer(c)
	socket := filepath.Join(t.TempDir(), "s")
	testutil.NoError(t, cluster.Listener.Close())
	cluster.Listener, err = net.Listen("unix", socket)
	testutil.NoError(t, err)
	cluster.Start()
	t.Cleanup(cluster.Close)
	text := fmt.Sprintf(script, plain.Shell(socket), strings.Join(slices.Insert(saved.Report, 1, entries...), "\n"))
	return func() (string, error) {
		out, err := exec.Command("sh", "-c", text).CombinedOutput()
		return string(out), err
	}
}

// The mark is that of an earlier report, whose server had come up to some index.
func TestGiveWay_AReportSkipsOnlyWhatAnEarlierOneHasCovered(t *testing.T) {
	var c kvCluster
	run := reportOf(t, &c)
	repeats := func() bool {
		out, err := run()
		testutil.NoError(t, err)
		_, written := c.keys.LoadAndDelete("mine")
		testutil.Equal(t, strings.Contains(out, "an earlier run has covered it"), !written)
		return written
	}
	c.keys.Store("berth-repeated-1", "1") // before the key was written
	testutil.Equal(t, repeats(), true)
	testutil.Equal(t, repeats(), false)
}

func TestGiveWay_AReportGoesOnAfterAFailure(t *testing.T) {
	refuse := func(w http.ResponseWriter) { http.Error(w, "No cluster leader", http.StatusInternalServerError) }
	breakOff := func(w http.ResponseWriter) { w.Header().Set("Content-Length", "100") }
	entry := func(key string) string {
		return fmt.Sprintf("what=%s\nif unrepeated 1 && unchanged kv/%[1]s; then\napi PUT kv/%[1]s v || fail\nelse skip; fi", key)
	}
	var c kvCluster
	run := reportOf(t, &c, entry("a"), entry("b"))
	for _, tc := range []struct {
		fault    func(http.ResponseWriter)
		requests []string
		written  string
	}{
		{refuse, []string{"GET a"}, "b mine"},
		{breakOff, []string{"GET a"}, "b mine"},
		{refuse, []string{"GET a", "PUT b"}, "mine"},
		{refuse, []string{"GET berth-repeated-1"}, "b mine"},
		{refuse, []string{"PUT berth-repeated-1"}, "a b mine"},
	} {
		c.keys.Clear()
		for _, request := range tc.requests {
			c.faults.Store(request, tc.fault)
		}
		out, err := run()
		var written []string
		for key := range c.keys.Range {
			written = append(written, key.(string))
		}
		slices.Sort(written)
		counts := strings.HasSuffix(out, fmt.Sprintf("\nFailed entries: %d\n", len(tc.requests)))
		if err == nil || !counts || strings.Join(written, " ") != tc.written || strings.Contains(out, "Skipped") {
			t.Errorf("with a fault at %v, got %v and the keys %v after:\n%s", tc.requests, err, written, out)
		}
	}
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

	testutil.NoError(t, e.Finish(t.Context()))
	testutil.Equal(t, strings.Count(out.String(), "is not exported"), 1)
	info, err := os.Stat(mark)
	testutil.NoError(t, err)
	testutil.Equal(t, time.Since(info.ModTime()) >= recovery.ExportTime, true)
	_, err = os.Stat(filepath.Join(e.DataDir, "before-init-2", recovery.PendingFile)) // its run has moved nothing
	testutil.Equal(t, errors.Is(err, fs.ErrNotExist), true)
}
