package replica

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

func TestFrames_OfLargeRowsCanBeRead(t *testing.T) {
	l, meta := state.NewLoader(nil), map[string]string{"k": strings.Repeat("x", maxFrame/recordsPer)}
	for i := range recordsPer {
		testutil.NoError(t, l.Add(state.Record{Node: &berth.Node{Name: strconv.Itoa(i), Meta: meta}}))
	}
	stream := bytes.NewBuffer(make([]byte, 0, maxFrame+1<<20))
	w := frameWriter{w: stream}
	w.snapshot(l.Done(1).Read(), endRecords{})
	for buf := []byte(nil); w.err == nil && stream.Len() > 0; {
		_, _, buf, w.err = readFrame(stream, buf)
	}
	testutil.NoError(t, w.err)
}
