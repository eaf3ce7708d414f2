package notify

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/problems"
)

func TestCrash_HasItsHostAndTheCommandForItsLog(t *testing.T) {
	for _, crash := range []problems.Crash{{ExitCode: 1}, {ExitCode: 137, OOM: true}, {ExitCode: 1, AutoRemove: true}} {
		crash.Container = "blog-1"
		reports := map[string]*problems.Report{"host-2": {Crashes: []problems.Crash{crash}}}
		list := problems.Evaluate(&problems.Facts{Autopilot: &berth.AutopilotHealth{}, Reports: reports}).Problems
		e := Event{Event: Opened, Problem: list[len(list)-1]}
		for _, text := range []string{e.title() + e.details(), summary{e}.details()} {
			if !strings.Contains(text, "on host-2") || strings.Contains(text, "`docker logs blog-1`") == crash.AutoRemove {
				t.Errorf("%+v: %s", crash, text)
			}
		}
	}
}
