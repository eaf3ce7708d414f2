package logs_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"berth/internal/logs"
)

func TestLog_HidesCredentialsOfURLs(t *testing.T) {
	const url = "https://me:s3cret@host/path?key=s3cret"
	var main strings.Builder
	l := logs.New(&main, slog.LevelInfo, true)
	watched, stop := l.Watch(slog.LevelInfo, false)
	defer stop()
	l.Logger().With("at", url).Info("get "+url, "err", errors.New(url), "all", []string{url}, slog.Group("g", "u", url))
	for _, line := range []string{main.String(), string(<-watched)} {
		if strings.Contains(line, "s3cret") || strings.Count(line, "https://hidden@host/path?hidden") != 5 {
			t.Errorf("got %s", line)
		}
	}
}
