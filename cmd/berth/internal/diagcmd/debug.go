package diagcmd

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/backoff"
)

var debugSpecs = []cli.Spec{{
	Name: "debug", Synopsis: "Collect diagnostics from the agent",
	Help: "Writes the agent's state, metrics and log into a .tar.gz file, and also profiles when enable_debug is on.",
	New:  func() cli.Action { return new(debugCommand) },
}}

// captures are the values of -capture.
var captures = []string{"agent", "host", "members", "metrics", "logs", "pprof"}

// capturedFiles are the patterns of all files that collect writes.
var capturedFiles = []string{
	"agent.json", "host.json", "members.json", "metrics-*.json", "berth.log",
	"heap.prof", "goroutine.prof", "profile.prof",
}

const archiveSuffix = ".tar.gz"

type debugCommand struct {
	interval, duration time.Duration
	capture            cli.Words
	output             string
	archive            bool
}

func (c *debugCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.DurationVar(&c.interval, "interval", 30*time.Second, "interval between captures")
	f.DurationVar(&c.duration, "duration", 5*time.Minute, "how long to capture")
	f.DurationVar(new(time.Duration), "since", 0, "accepted; the agent keeps no old log lines")
	f.Var(&c.capture, "capture", strings.Join(captures, ", ")+"; repeatable; default: all")
	f.StringVar(&c.output, "output", "",
		"new directory to write to, or name of the new file without .tar.gz; empty is berth-debug-<time>")
	f.BoolVar(&c.archive, "archive", true, "pack everything into one .tar.gz file")
}

func (c *debugCommand) Run(e *cli.Env, _ []string) int {
	for _, name := range c.capture {
		if !slices.Contains(captures, name) {
			return e.Errorf("Error: -capture %q: use %s", name, strings.Join(captures, ", "))
		}
	}
	if c.interval < time.Second || c.duration < c.interval {
		return e.Errorf("Error: -interval must be 1s or more and not longer than -duration")
	}
	if c.output == "" {
		c.output = "berth-debug-" + time.Now().UTC().Format("20060102T150405Z")
	}
	c.output = filepath.Clean(c.output) // with a trailing slash the archive would be inside the directory
	if err := c.makeOutput(); err != nil {
		return e.Errorf("Error: %v", err)
	}
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	e.Printf("Capturing for %v, every %v. Press Ctrl-C to end earlier.", c.duration, c.interval)
	c.collect(ctx, e)
	if !c.archive {
		e.Printf("Saved debug data in: %s", c.output)
		return 0
	}
	name := c.output + archiveSuffix
	if err := pack(c.output, name); err != nil {
		return e.Errorf("Error: cannot pack %s: %v", c.output, err)
	}
	if err := os.RemoveAll(c.output); err != nil {
		return e.Errorf("Error: %v", err)
	}
	e.Printf("Saved debug archive: %s", name)
	return 0
}

// makeOutput creates the directory for the captures. One that is packed must be new, because all of its files go
// into the archive and are then removed.
func (c *debugCommand) makeOutput() error {
	taken := func(name string) error { return fmt.Errorf("%s exists: choose another -output, or move it away", name) }
	if !c.archive {
		for _, pattern := range capturedFiles {
			if found, _ := fs.Glob(os.DirFS(c.output), pattern); len(found) > 0 { // the patterns are valid
				return taken(filepath.Join(c.output, found[0]))
			}
		}
		return os.MkdirAll(c.output, 0o755)
	}
	if _, err := os.Lstat(c.output + archiveSuffix); err == nil {
		return taken(c.output + archiveSuffix)
	}
	if err := os.MkdirAll(filepath.Dir(c.output), 0o755); err != nil {
		return err
	}
	err := os.Mkdir(c.output, 0o755)
	if errors.Is(err, fs.ErrExist) {
		return taken(c.output)
	}
	return err
}

func (c *debugCommand) wants(name string) bool {
	return len(c.capture) == 0 || slices.Contains(c.capture, name)
}

// collect captures the metrics at every interval, and everything else once.
func (c *debugCommand) collect(ctx context.Context, e *cli.Env) {
	for name, path := range map[string]string{"agent": "/v1/agent/self", "host": "/v1/agent/host", "members": "/v1/agent/members?wan=1"} {
		if c.wants(name) {
			c.fetch(ctx, e, path, name+".json")
		}
	}
	limited, cancel := context.WithTimeout(ctx, c.duration)
	defer cancel()
	var logging sync.WaitGroup
	defer logging.Wait()
	if c.wants("logs") {
		logging.Go(func() { c.fetch(limited, e, "/v1/agent/monitor?loglevel=TRACE", "berth.log") })
	}
	// The number of captures is fixed, so that it does not depend on how long each takes.
	for i := range int(c.duration / c.interval) {
		if limited.Err() != nil {
			break
		}
		if c.wants("metrics") {
			c.fetch(limited, e, "/v1/agent/metrics", fmt.Sprintf("metrics-%03d.json", i))
		}
		if c.wants("pprof") && i == 0 {
			seconds := int(min(c.interval, 30*time.Second).Seconds())
			for name, path := range map[string]string{
				"heap.prof": "/debug/pprof/heap", "goroutine.prof": "/debug/pprof/goroutine",
				"profile.prof": fmt.Sprintf("/debug/pprof/profile?seconds=%d", seconds),
			} {
				c.fetch(limited, e, path, name)
			}
		}
		_ = backoff.Sleep(limited, c.interval) // the loop checks for the end of limited
	}
}

// fetch writes one answer to a file. It prints errors, and the command goes on.
func (c *debugCommand) fetch(ctx context.Context, e *cli.Env, path, name string) {
	path, raw, _ := strings.Cut(path, "?")
	q, _ := url.ParseQuery(raw) // collect has only valid ones
	resp, err := e.Agent.Open(ctx, "GET", path, q, nil)
	if err != nil {
		if ctx.Err() == nil {
			e.Errorf("Warning: %s is left out: %v", name, err)
		}
		return
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil && ctx.Err() == nil {
		e.Errorf("Warning: %s is incomplete: %v", name, err)
	}
	if err := os.WriteFile(filepath.Join(c.output, name), text, 0o600); err != nil {
		e.Errorf("Warning: %v", err)
	}
}

// pack puts the files of a directory into a new .tar.gz file.
func pack(dir, name string) (err error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			_ = os.Remove(name) // it is incomplete, and the directory still has the captures
		}
	}()
	z := gzip.NewWriter(f)
	t := tar.NewWriter(z)
	if err := t.AddFS(os.DirFS(dir)); err != nil {
		return err
	}
	if err := t.Close(); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return f.Sync()
}
