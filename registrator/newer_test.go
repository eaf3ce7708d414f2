package registrator

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"berth"
	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

type discardSink struct{}

func (discardSink) Replace(string, []berth.ServiceDefinition) error { return nil }

func TestRun_NewerFormatIsRefused(t *testing.T) {
	const newer = `{"Containers":[],"Version":2}`
	dir := t.TempDir()
	path := filepath.Join(dir, "docker.json")
	testutil.NoError(t, os.WriteFile(path, []byte(newer), 0o600))
	r, err := New(Config{
		Logger: testutil.Logger(t), Sink: discardSink{}, Node: "n1", DataDir: dir,
		Engine: "unix://" + dir + "/docker.sock", Dial: enginetest.New().Dial,
		NodeAddress: func() netip.Addr { return netip.MustParseAddr("192.0.2.1") },
	})
	testutil.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Run(ctx); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a newer format", err)
	}
	got, _ := os.ReadFile(path)
	testutil.Equal(t, string(got), newer)
}
