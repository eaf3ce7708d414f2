package reload

import (
	"errors"
	"flag"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/daemon/internal/watch"
	"berth/daemon/options"
	"berth/internal/host/filewatch"
	"berth/internal/logs"
	"berth/internal/testkit/testutil"
)

// load returns the configuration of a dev agent, and its empty file.
func load(t *testing.T, args ...string) (*options.Config, string) {
	file := filepath.Join(t.TempDir(), "berth.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte("{}"), 0o600))
	var sources options.Sources
	flags := flag.NewFlagSet("agent", flag.ContinueOnError)
	options.AgentFlags(flags, &sources)
	testutil.NoError(t, flags.Parse(append([]string{"-dev", "-config-file", file}, args...)))
	cfg, err := options.Load(sources)
	testutil.NoError(t, err)
	return cfg, file
}

func TestAutoReload_WaitsForTheWholeFile(t *testing.T) {
	cfg, file := load(t)
	synctest.Test(t, func(t *testing.T) {
		r := New(Config{AtStart: cfg, Log: testutil.Logger(t)})
		testutil.Start(t, r.WatchFiles)
		// The file is never valid, so every reload shows as a failed one.
		for size := range 10 {
			synctest.Wait()
			testutil.Equal(t, len(r.Findings()) > 0, false)
			testutil.NoError(t, os.WriteFile(file, []byte("services: ["+strings.Repeat(" ", size)), 0o600))
			time.Sleep(autoReloadEvery / 2)
		}
		time.Sleep(2 * autoReloadEvery)
		testutil.Equal(t, len(r.Findings()) > 0, true)
	})
}

// reloadsByItself reports whether an agent that has started with cfg tries a reload.
func reloadsByItself(t *testing.T, cfg *options.Config) (tried bool) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := withComponents(cfg)
		ended := r.Ended()
		testutil.Start(t, r.WatchFiles)
		select {
		case <-ended:
			tried = true
		case <-time.After(time.Minute):
		}
	})
	return tried
}

func TestAutoReload_SeesAChangeDuringTheStart(t *testing.T) {
	for changed, want := range map[string]bool{
		"conf.d/web.json": true, "dnsmasq.conf": true, "dnsmasq.d/old": true, "dnsmasq.d/new": true, "servers": true,
		"conf.d/README": false, "unrelated": false,
	} {
		t.Run(changed, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for name, text := range map[string]string{
				"conf.d/web.json": "{}", "conf.d/README": "Some words.",
				"dnsmasq.conf": "conf-dir=dnsmasq.d\nservers-file=servers", "dnsmasq.d/old": "",
			} {
				testutil.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
				testutil.NoError(t, os.WriteFile(name, []byte(text), 0o600))
			}
			backdate(t, "dnsmasq.d")
			cfg, _ := load(t, "-config-format", "json", "-config-dir", "conf.d", "-dnsmasq-conf", "dnsmasq.conf")
			testutil.NoError(t, os.WriteFile(changed, []byte("\n"), 0o600))
			testutil.Equal(t, reloadsByItself(t, cfg), want)
		})
	}
}

// backdate gives the next change a different time, however coarse the file system's clock is.
func backdate(t *testing.T, name string) {
	testutil.NoError(t, os.Chtimes(name, time.Time{}, time.Unix(1, 0)))
}

func TestAutoReload_TakesAWrittenPipeForUnchanged(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "piped.yaml")
	testutil.NoError(t, syscall.Mkfifo(pipe, 0o600))
	backdate(t, pipe)
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(pipe, []byte("{}"), 0o600) }()
	cfg, _ := load(t, "-config-file", pipe)
	testutil.NoError(t, <-written)
	testutil.Equal(t, filewatch.Stamp(cfg.Files...), cfg.FilesStamp()) // a reload would wait for a writer forever
}

// components record what is applied to them.
type components struct {
	invalid error
	applied []string
}

func (c *components) Validate(string, []berth.ServiceDefinition, []berth.CheckDefinition) error {
	return c.invalid
}
func (c *components) ReplaceChecks(string, []berth.CheckDefinition) error { return nil }

func (c *components) Replace(_ string, defs []berth.ServiceDefinition) error {
	for _, def := range defs {
		c.applied = append(c.applied, def.Name)
	}
	return nil
}

func (c *components) step(name string) Step {
	return func(*options.Config) (func(), error) { return func() { c.applied = append(c.applied, name) }, nil }
}

// edited returns a Reloader whose file has got this text since the start.
func edited(t *testing.T, text string) (*Reloader, *components) {
	cfg, file := load(t)
	testutil.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return withComponents(cfg)
}

func withComponents(cfg *options.Config) (*Reloader, *components) {
	c, out := new(components), logs.New(io.Discard, slog.LevelInfo, false)
	return New(Config{
		Log: out.Logger(), AtStart: cfg, Output: out, Agent: c, Watches: watch.New(nil, out.Logger()),
		Before: c.step("before"), After: c.step("after"),
	}), c
}

func TestReload_AppliesAllOrNothing(t *testing.T) {
	r, c := edited(t, "{log_level: error, services: [{name: web}]}")
	logsInfo := func() bool { return r.cfg.Log.Enabled(t.Context(), slog.LevelInfo) }
	c.invalid = errors.New("invalid service")
	ended := r.Ended()
	_, err := r.Reload()
	testutil.Equal(t, errors.Is(err, c.invalid), true)
	<-ended
	testutil.Equal(t, []any{len(c.applied), logsInfo(), r.Applied() == r.cfg.AtStart}, []any{0, true, true})
	testutil.Equal(t, []int{len(r.Findings()), len(r.Succeeded())}, []int{1, 0})

	c.invalid = nil
	_, err = r.Reload()
	testutil.NoError(t, err)
	testutil.Equal(t, []any{c.applied, logsInfo()}, []any{[]string{"before", "web", "after"}, false})
	testutil.Equal(t, []int{len(r.Findings()), len(r.Succeeded())}, []int{0, 1})
}

func TestReload_RepeatsOnlyTheKeysThatNeedARestart(t *testing.T) {
	r, _ := edited(t, "{log_level: error, datacenter: other, tls: {https: {tls_min_version: TLSv1_3}}}")
	for _, applied := range []string{"log_level", ""} {
		result, err := r.Reload()
		testutil.NoError(t, err)
		testutil.Equal(t, strings.Join(result.Applied, " "), applied)
		testutil.Equal(t, result.NeedsRestart, []string{"datacenter", "tls.https.tls_min_version"})
	}
}
