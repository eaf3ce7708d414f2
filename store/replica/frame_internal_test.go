package replica

import (
	"bytes"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

func TestFrames_OfLargeRowsStayWithinTheLimit(t *testing.T) {
	row := state.Record{Node: &berth.Node{Name: strings.Repeat("x", 1000)}}
	for limit, want := range map[int]int{1500: 2, 3000: 1} {
		var stream bytes.Buffer
		(&frameWriter{w: &stream}).sendRecords([]state.Record{row, row}, limit)
		frames := 0
		for ; stream.Len() > 0; frames++ {
			_, _, _, err := readFrame(&stream, nil)
			testutil.NoError(t, err)
		}
		testutil.Equal(t, frames, want)
	}
}
