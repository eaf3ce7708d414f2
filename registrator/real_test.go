package registrator_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
	"berth/registrator"
)

const (
	realImage = "berth-regtest"
	realNode  = "n1"
)

// realLabel marks the containers of one test. Its registrator ignores all others, so that tests can share the engine.
func realLabel(t testing.TB) string { return "berth.test=" + t.Name() }

// recorder is a Sink that remembers the last set and when each arrived.
type recorder struct {
	mu   sync.Mutex // guards the rest
	sets int
	last map[string]berth.ServiceDefinition
	at   time.Time
	wake chan struct{}
}

func newRecorder() *recorder { return &recorder{wake: make(chan struct{}, 1)} }

func (r *recorder) Replace(_ string, set []berth.ServiceDefinition) error {
	r.mu.Lock()
	r.sets++
	r.at = time.Now()
	r.last = map[string]berth.ServiceDefinition{}
	for _, d := range set {
		r.last[d.ID] = d
	}
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
	return nil
}

func (r *recorder) get(id string) (berth.ServiceDefinition, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, ok := r.last[id]
	return d, ok
}

// await returns when cond holds for the last set, with the time when that set arrived.
func (r *recorder) await(t testing.TB, limit time.Duration, what string, cond func(map[string]berth.ServiceDefinition) bool) time.Time {
	t.Helper()
	deadline := time.After(limit)
	for {
		r.mu.Lock()
		ok, at := r.last != nil && cond(r.last), r.at
		r.mu.Unlock()
		if ok {
			return at
		}
		select {
		case <-r.wake:
		case <-deadline:
			r.mu.Lock()
			defer r.mu.Unlock()
			b, _ := json.MarshalIndent(r.last, "", " ")
			t.Fatalf("not within %v: %s; last set:\n%s", limit, what, b)
		}
	}
}

// status is the worst status of the definition's passive checks.
func status(d berth.ServiceDefinition) string {
	for _, c := range d.Checks {
		if c.Passive && c.Type == berth.CheckDocker {
			return c.Status + "/" + c.Output
		}
	}
	return ""
}

func docker(t testing.TB, args ...string) string {
	t.Helper()
	out, err := dockerTry(args...)
	if err != nil {
		t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

func dockerTry(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "docker", args...)
	cmd.Env = append(os.Environ(), "DOCKER_HOST="+realEngine)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if err != nil {
		return stderr.String(), err
	}
	return strings.TrimSpace(stdout.String()), nil
}

func TestMain(m *testing.M) { os.Exit(dockertest.Main(m)) }

// needDocker gives the test an engine that no other test process uses.
func needDocker(t testing.TB) {
	t.Helper()
	host := dockertest.Shared(withoutCleanup{t}).Host()
	engineOnce.Do(func() { realEngine = host })
	buildImage(t)
}

// withoutCleanup keeps the end of one test from removing the containers of all. Each test removes its own.
type withoutCleanup struct{ testing.TB }

func (withoutCleanup) Cleanup(func()) {}

var (
	realEngine            string // its endpoint
	engineOnce, imageOnce sync.Once
)

// buildImage makes a tiny image around a static program, since none can be pulled.
func buildImage(t testing.TB) {
	t.Helper()
	imageOnce.Do(func() {
		dir := t.TempDir()
		bin := filepath.Join(dir, "app")
		cmd := exec.Command("go", "build", "-ldflags=-s -w", "-o", bin, "./testdata/app")
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("building the test program: %v\n%s", err, out)
		}
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM scratch\nCOPY app /app\nEXPOSE 80\nENTRYPOINT [\"/app\"]\n"), 0o644))
		docker(t, "build", "-q", "-t", realImage, dir)
	})
}

// runContainer starts a container of the test image, removed at the test's end, and returns
// its ID. args stand before the image, unless they hold "--".
func runContainer(t testing.TB, name string, args ...string) string {
	t.Helper()
	full := []string{"run", "-d", "--name", name, "--label", realLabel(t)}
	var after []string
	for i, a := range args {
		if a == "--" {
			after = args[i+1:]
			args = args[:i]
			break
		}
	}
	full = append(append(append(full, args...), realImage), after...)
	t.Cleanup(func() { dockerTry("rm", "-f", name) }) // may be gone
	return docker(t, full...)
}

// awaitReady waits until the process of a container handles signals: an earlier signal ends it.
func awaitReady(t testing.TB, id string) {
	t.Helper()
	testutil.Eventually(t, realLimit, 50*time.Millisecond, func() error {
		out, err := dockerTry("logs", id)
		if err == nil && !strings.Contains(out, "ready") {
			err = fmt.Errorf("it has said %q", out)
		}
		return err
	})
}

// endProcess makes a container's program exit without the engine's doing, as if by itself.
func endProcess(t testing.TB, id string) {
	t.Helper()
	awaitReady(t, id)
	pid, err := strconv.Atoi(docker(t, "inspect", "-f", "{{.State.Pid}}", id))
	if err != nil || pid <= 0 {
		t.Fatalf("container %s has no process: %d, %v", id, pid, err)
	}
	testutil.NoError(t, syscall.Kill(pid, syscall.SIGTERM))
}

func startReal(t testing.TB, change func(*registrator.Config)) (*registrator.Registrator, *recorder) {
	t.Helper()
	needDocker(t)
	rec := newRecorder()
	cfg := registrator.Config{
		Logger: testutil.Logger(t), Sink: rec, Node: realNode,
		NodeAddress: func() netip.Addr { return netip.MustParseAddr("192.0.2.10") },
	}
	cfg.Constraint = "label(berth.test)=" + t.Name()
	cfg.Engine = realEngine
	if change != nil {
		change(&cfg)
	}
	r, err := registrator.New(cfg)
	testutil.NoError(t, err)
	testutil.Start(t, r.Run)
	testutil.Eventually(t, 10*time.Second, 5*time.Millisecond, r.Ready)
	return r, rec
}

func uniq(t testing.TB, s string) string {
	return fmt.Sprintf("regtest-%s-%d", s, time.Now().UnixNano()%1e6)
}

func TestRealStartStop(t *testing.T) {
	t.Parallel()
	_, rec := startReal(t, nil)
	name := uniq(t, "web")
	id := runContainer(t, name, "-p", "80", "-l", "SERVICE_80_NAME=web", "-l", "SERVICE_80_TAGS=a,b")
	sid := realNode + ":" + name + ":80"
	rec.await(t, realLimit, "registered", func(m map[string]berth.ServiceDefinition) bool { return m[sid].Name == "web" })
	d, _ := rec.get(sid)
	testutil.Equal(t, d.Address, "192.0.2.10")
	testutil.Equal(t, d.Tags, []string{"a", "b"})
	testutil.Equal(t, d.Meta[berth.MetaContainer], id[:12])
	docker(t, "rm", "-f", name)
	rec.await(t, realLimit, "removed", func(m map[string]berth.ServiceDefinition) bool { _, ok := m[sid]; return !ok })
}
