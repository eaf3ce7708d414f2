package gossiplog

import (
	"log/slog"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

var edgeCases = map[string]Kind{
	"":                                      Other,
	"[WARN] ":                               Other,
	"[INFO] serf: Received list-keys query": Other,
	"[INFO] memberlist: Suspect a":          Other,
	"[DEBUG] serf: Refuting an older leave intent":                   Other,
	"[INFO] serf: EventMemberJoin: serf: Received use-key query":     Other,
	"remote error: No installed keys could decrypt the message":      KeyDiffers,
	"[INFO] memberlist: Suspect \xff has failed, no acks received\n": MemberSuspected,
}

func TestParse_EdgeCases(t *testing.T) {
	for line, want := range edgeCases {
		if got := Parse(line).Kind; got != want {
			t.Errorf("%q has kind %d, want %d", line, got, want)
		}
	}
	testutil.Equal(t, Parse("[TRACE] serf: x\n"), Event{Level: slog.LevelInfo, Text: "[TRACE] serf: x"})
}

func FuzzParse(f *testing.F) {
	for line := range edgeCases {
		f.Add(line)
	}
	for _, p := range patterns {
		f.Add("[WARN] " + p.phrase + "Host 2" + p.end)
	}
	f.Fuzz(func(t *testing.T, line string) {
		e := Parse(line)
		tag, ok := strings.CutSuffix(strings.TrimSpace(line), e.Text)
		if _, isLevel := levels[strings.TrimSpace(tag)]; !ok || tag != "" && !isLevel {
			t.Errorf("the text has lost more than the level: %+v", e)
		}
		if !strings.Contains(e.Text, e.Detail) || e.Kind == Other && e.Detail != "" {
			t.Errorf("the detail does not come from a known line: %+v", e)
		}
		testutil.Equal(t, Parse(line+" from=a").Topic(), Parse(line+" from=b").Topic())
	})
}
