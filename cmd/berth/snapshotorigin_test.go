package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/client"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
)

// withoutOrigin rewrites a snapshot file as 0.3.0 has saved it.
func withoutOrigin(t *testing.T, file string) {
	t.Helper()
	saved, err := os.ReadFile(file)
	testutil.NoError(t, err)
	var state, old bytes.Buffer
	meta, err := archive.Read(bytes.NewReader(saved), func(r io.Reader, _ int64) error {
		_, err := state.ReadFrom(r)
		return err
	})
	testutil.NoError(t, err)
	meta.Datacenter, meta.Cluster = "", ""
	testutil.NoError(t, archive.Write(&old, meta, &state, meta.Size))
	testutil.NoError(t, os.WriteFile(file, old.Bytes(), 0o600))
}

func TestSnapshot_InspectShowsTheOrigin(t *testing.T) {
	a, file := startLive(t), filepath.Join(t.TempDir(), "backup.snap")
	a.want("services", "register", "-name", "web")
	a.want("wait", "web")
	self, err := a.client().Agent().Self(t.Context())
	testutil.NoError(t, err)
	before := time.Now().Truncate(time.Millisecond)
	a.want("snapshot", "save", file)
	shows := func(file, want string) {
		t.Helper()
		if out := strings.Join(strings.Fields(a.want("snapshot", "inspect", file)), " "); !strings.Contains(out, want) {
			t.Errorf("got %q, want %q", out, want)
		}
	}
	shows(file, "Datacenter dc1 Cluster "+self.Stats["consul"]["cluster_id"]+" Time 2")
	out, err := client.Decode[struct{ Time time.Time }]([]byte(a.want("snapshot", "inspect", "-format", "json", file)))
	if err != nil || out.Time.Before(before) || out.Time.After(time.Now()) {
		t.Errorf("saved at %v, got %v, %v", before, out.Time, err)
	}
	withoutOrigin(t, file)
	shows(file, "Datacenter dc1 Cluster unknown Time 2")
	shows("../../test/e2e/testdata/consul-1.21/backup.snap", "Datacenter dc1 Cluster unknown Time 2026-12-25T06:17:37Z")
}

func TestSnapshot_RestoreOfAnotherDatacenterAsks(t *testing.T) {
	const file = "../../store/archive/testdata/origin-1.snap" // of dc1
	for _, tc := range []struct {
		own, flags, typed string
		asks              bool
		status            int
	}{
		{own: "dc1"},
		{own: "fra", flags: "-datacenter dc1"},
		{own: "fra", flags: "-yes"},
		{own: "fra", typed: "y", asks: true},
		{own: "fra", asks: true, status: 1},
		{own: "dc1", flags: "-datacenter fra", typed: "n", asks: true, status: 1},
	} {
		a := newFakeAgent(t, map[string]string{"PUT /v1/snapshot": "", "GET /v1/catalog/datacenters": `["` + tc.own + `"]`})
		args := slices.Concat([]string{"berth", "snapshot", "restore"}, strings.Fields(tc.flags), []string{file})
		screen, keyboard := terminal(t)
		_, err := keyboard.WriteString(tc.typed + "\n")
		testutil.NoError(t, err)
		status := run(args, []string{"BERTH_HTTP_ADDR=" + a.URL}, screen, screen, screen)
		testutil.NoError(t, screen.Close())
		out, _ := io.ReadAll(keyboard) // it ends with EIO
		asked := bytes.Contains(out, []byte("is of datacenter dc1. Replace all data of fra"))
		if status != tc.status || asked != tc.asks || bytes.Contains(out, []byte("Restored")) != (status == 0) {
			t.Errorf("%+v: status %d: %s", tc, status, out)
		}
		testutil.Equal(t, a.ask(t, args[1:]...).stdout, "Restored snapshot\n") // without a terminal
	}
}
