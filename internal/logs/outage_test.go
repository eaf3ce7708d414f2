package logs

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestOutages_WarnOnceOfWhatLasts(t *testing.T) {
	s, start := Outages{Patience: 10 * time.Second, Silence: 15 * time.Second}, time.Now()
	for _, failure := range []struct {
		subject string
		second  time.Duration
		want    slog.Level
	}{
		{"a", 0, slog.LevelInfo}, {"a", 9, slog.LevelDebug}, {"b", 10, slog.LevelInfo},
		{"a", 10, slog.LevelWarn}, {"a", 24, slog.LevelDebug}, {"a", 38, slog.LevelDebug},
		{"a", 60, slog.LevelInfo}, {"a", 70, slog.LevelWarn},
	} {
		testutil.Equal(t, s.Failed(failure.subject, "refused", start.Add(failure.second*time.Second)), failure.want)
	}
}

func TestOutage_LogsEachCause(t *testing.T) {
	var o Outage
	start := time.Now()
	for _, failure := range []struct {
		cause  string
		second time.Duration
		want   slog.Level
	}{
		{"10.0.0.1:40001: refused", 0, slog.LevelInfo},
		{"10.0.0.1:40002: refused", 1, slog.LevelDebug},
		{"timeout", 2, slog.LevelInfo},
		{"10.0.0.1:40003: refused", 3, slog.LevelDebug},
		{"timeout", 10, slog.LevelWarn},
		{"another key", 11, slog.LevelWarn},
		{"timeout", 12, slog.LevelDebug},
		{"another key", 13, slog.LevelDebug},
	} {
		testutil.Equal(t, o.Failed(failure.cause, start.Add(failure.second*time.Second), 10*time.Second), failure.want)
	}
}

func TestOutage_BoundsTheLinesOfEndlessCauses(t *testing.T) {
	var o Outage
	start, lines := time.Now(), map[slog.Level]int{}
	for i := range 100 {
		lines[o.Failed(strings.Repeat("x", i), start.Add(time.Duration(i)*time.Second), 50*time.Second)]++
	}
	testutil.Equal(t, lines, map[slog.Level]int{slog.LevelInfo: 5, slog.LevelWarn: 5, slog.LevelDebug: 90})
}
