package salvage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/internal/datadir/format"
	"berth/internal/join/recovery"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store"
)

func TestReadPending(t *testing.T) {
	got, err := readPending(os.DirFS("."), "testdata")
	testutil.NoError(t, err)
	rows := recovery.Inventory{"3q2+7wAAAAAA": {Hash: "yv66vgAAAAAA", Index: 57}, "AAAAAAAAAAAA": {Index: 58}}
	testutil.Equal(t, got, recovery.Baseline{Since: 41, Rows: rows})
	got, err = readPending(os.DirFS("."), "testdata/named")
	testutil.NoError(t, err)
	testutil.Equal(t, got.Rows["3q2+7wAAAAAA"], recovery.Row{Hash: "57", Index: 57, Kind: "roles", Key: "ID", Name: "ops", Created: 12})
	_, err = readPending(fstest.MapFS{recovery.PendingFile: {Data: []byte(`{"Version":2}`)}}, ".")
	testutil.Equal(t, errors.Is(err, format.ErrNewer), true)
}

// stopped returns the exporter of a stopped server that has the key "mine".
func stopped(t *testing.T, out *strings.Builder) Exporter {
	cfg := store.Config{
		Logger: testutil.Logger(t), NodeName: "s1", Datacenter: "dc1", DataDir: t.TempDir(), Server: true, BootstrapExpect: 1,
		Net: store.NetConfig{BindAddr: "127.0.0.1", WANPort: -1}, Raft: store.RaftConfig{SegmentBytes: 32 << 10},
	}
	s, err := store.New(cfg)
	testutil.NoError(t, err)
	defer signal.Start(t.Context(), func(ctx context.Context) { _ = s.Run(ctx) })() // without it the write fails
	testutil.Eventually(t, time.Minute, 20*time.Millisecond, func() error {
		_, err := s.KVApply(t.Context(), berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: "mine"}})
		return err
	})
	say := func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) }
	return Exporter{DataDir: cfg.DataDir, Store: cfg, Owner: hostfs.Self, Say: say}
}

func TestFinish_RepeatsAnExportUntilItHasWorked(t *testing.T) {
	var out strings.Builder
	e, next := stopped(t, &out), recovery.Baseline{Rows: recovery.Inventory{}}
	testutil.Equal(t, e.Announce(t.Context(), next, "the other side"), true)
	testutil.Equal(t, strings.Contains(out.String(), "changes that the other side lacks: 1 key"), true)
	root, err := hostfs.OpenRoot(e.DataDir)
	testutil.NoError(t, err)
	testutil.NoError(t, errors.Join(MarkPending(root, "before-init-1", next), root.Rename("raft", "before-init-1/raft"), root.Close()))
	keys := filepath.Join(e.DataDir, "before-init-1", recovery.AllKeysFile)

	former := hostfs.Before
	hostfs.Before = func(string, string) error { return syscall.ENOSPC }
	err = e.Finish(t.Context())
	hostfs.Before = former
	testutil.Equal(t, errors.Is(err, syscall.ENOSPC), true)
	testutil.Equal(t, strings.Contains(out.String(), keys), false)

	testutil.NoError(t, e.Finish(t.Context()))
	text, err := os.ReadFile(keys)
	testutil.NoError(t, err)
	testutil.Equal(t, strings.Contains(string(text), `"mine"`) && strings.Contains(out.String(), keys), true)

	out.Reset()
	testutil.NoError(t, e.Finish(t.Context()))
	testutil.Equal(t, out.String(), "")
}
