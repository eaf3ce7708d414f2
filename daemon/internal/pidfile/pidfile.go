// Package pidfile keeps the file that the option pid_file names. It overwrites no regular file that holds anything but a PID.
package pidfile

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir/disk"
)

// Keep writes the ID of this process to path, and removes the file when ctx ends.
func Keep(ctx context.Context, path string, log *slog.Logger) error {
	pause := backoff.Backoff{Min: time.Second, Max: 30 * time.Second}
	special, own := disk.Special(path), fmt.Sprintln(os.Getpid())
	if !special && strings.Trim(readPIDFile(path), "0123456789 \t\r\n\x00") != "" { // a crash may leave zero bytes
		return fmt.Errorf("pid_file: %s holds something other than a PID: choose another file, or remove it", path)
	}
	for warned := false; ; warned = true {
		err := os.WriteFile(path, []byte(own), 0o644)
		if err == nil {
			break
		}
		if !disk.Full(err) {
			return fmt.Errorf("pid_file: %w", err)
		}
		if !warned {
			log.Warn("pid_file cannot be written, trying again", "err", err)
		}
		if pause.Wait(ctx) != nil {
			return nil
		}
	}
	<-ctx.Done()
	if !special && readPIDFile(path) == own { // another process may have taken the file over
		_ = os.Remove(path)
	}
	return nil
}

// readPIDFile returns the beginning of a file, or "" if it cannot be read. A mistyped path may name a large file.
func readPIDFile(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	text, _ := io.ReadAll(io.LimitReader(f, 64<<10))
	return string(text)
}
