package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/state"
)

func TestSnapshot_VerifiedMeansRestorable(t *testing.T) {
	stateAt := func(index, ofKey uint64) string {
		l, out := state.NewLoader(nil), new(strings.Builder)
		testutil.NoError(t, l.Add(state.Record{KV: &berth.KVEntry{Key: "k", CreateIndex: ofKey, ModifyIndex: ofKey}}))
		testutil.NoError(t, fsm.Write(out, l.Done(index).Read()))
		return out.String()
	}
	for name, c := range map[string]struct {
		state  string
		status int
	}{
		"good":                       {stateAt(9, 9), 0},
		"of a newer server":          {strings.Replace(stateAt(9, 9000), "Version\x01", "Version\x02", 1), 0},
		"of Consul, not convertible": {"\x81\xa9LastIndex\x7f", 0},
		"an impossible row":          {stateAt(9, 9000), 1},
		"another index":              {stateAt(8, 8), 1},
		"cut off":                    {stateAt(9, 9)[:40], 1},
	} {
		t.Run(name, func(t *testing.T) {
			var sent bytes.Buffer
			testutil.NoError(t, archive.Write(&sent, archive.Meta{Version: 1, Index: 9}, strings.NewReader(c.state), int64(len(c.state))))
			a, file := newFakeAgent(t, map[string]string{"GET /v1/snapshot": sent.String()}), filepath.Join(t.TempDir(), "x.snap")
			testutil.Equal(t, a.ask(t, "snapshot", "save", file).status, c.status)
			if c.status != 0 {
				file += ".unverified"
			}
			saved, err := os.ReadFile(file)
			testutil.NoError(t, err)
			testutil.Equal(t, saved, sent.Bytes())
			testutil.Equal(t, a.ask(t, "snapshot", "inspect", file).status, c.status)
		})
	}
}
