package hostinit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/config"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/join/recovery"
	"berth/internal/signal"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store"
)

// simHost is a host in a simulation. Its agent is a real store with the daemon's admin socket, and it stands in for systemd.
type simHost struct {
	t              *testing.T
	name, ip, root string
	other          *simHost
	queued         atomic.Bool // systemd has a job for the unit

	mu        sync.Mutex
	agent     *simAgent // nil: none is open
	failed    bool      // the last start has failed
	stopAgent func()
}

type simAgent struct {
	*store.Store
	enrollment *store.Enrollment
	hasToken   atomic.Bool
	leave      func()
}

func (h *simHost) confDir() string { return filepath.Join(h.root, "etc") }
func (h *simHost) dataDir() string { return filepath.Join(h.root, "data") }

// install leaves the files of the package, which make a lone server.
func (h *simHost) install() *simHost {
	h.write("etc/berth.yaml", "{server: true, bootstrap_expect: 1, data_dir: "+h.dataDir()+"}")
	h.write("etc/node.yaml", fmt.Sprintf(`{node_name: %s, bind_addr: %s, ports: {http: -1, dns: -1}, recursors: ["127.0.0.1:9"]}`,
		h.name, h.ip))
	return h
}

func (h *simHost) write(name, text string) {
	path := filepath.Join(h.root, name)
	testutil.NoError(h.t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
}

func (h *simHost) current() (a *simAgent, failed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.agent, h.failed
}

func (h *simHost) open() (*simAgent, error) {
	cfg, err := options.Load(options.Sources{Version: "0.0.1", Sources: config.Sources{Dirs: []string{h.confDir()}}})
	if err != nil {
		return nil, err
	}
	cfg.Store.Logger = testcluster.Of(h.t).Logger().With("at", h.name)
	cfg.Store.Raft.SegmentBytes = 32 << 10 // each run gets a copy of the disk
	s, err := store.New(cfg.Store)
	if err != nil {
		return nil, err
	}
	return &simAgent{Store: s, enrollment: store.NewEnrollment(s, cfg.DNS.Zone.Domain)}, nil
}

// start returns when the agent is open, as the unit's job does. Like the daemon, it starts again if the store asks for that.
func (h *simHost) start() error {
	h.stop()
	ctx, cancel := context.WithCancel(context.Background())
	open := func() (*simAgent, error) {
		a, err := h.open()
		if err == nil {
			a.leave = func() { _ = a.Leave(ctx); cancel() }
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.agent, h.failed = a, err != nil
		return a, err
	}
	var running sync.WaitGroup
	h.stopAgent = func() { cancel(); running.Wait() }
	a, err := open()
	running.Go(func() {
		for a != nil && errors.Is(a.run(ctx), store.ErrRejoin) && ctx.Err() == nil {
			a, _ = open() // failed records the error
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.agent = nil
	})
	return err
}

func (h *simHost) stop() {
	if h.stopAgent != nil {
		h.stopAgent()
	}
}

func (a *simAgent) run(ctx context.Context) error {
	defer signal.Start(ctx, func(ctx context.Context) {
		for !a.hasToken.Load() && backoff.Sleep(ctx, 250*time.Millisecond) == nil {
			secret, _ := a.enrollment.CLIToken(ctx, "") // it needs a leader
			a.hasToken.Store(secret != "")
		}
	})()
	return a.Run(ctx)
}

func (a *simAgent) status() enroll.Status {
	s := a.enrollment.Status()
	s.RootCLI = a.hasToken.Load()
	return s
}

// serve has the requests of the admin socket, and those with which a join revokes a token.
func (a *simAgent) serve(r *http.Request) (result any, err error) {
	recoverer := store.NewRecovery(a.Store)
	switch r.URL.Path {
	case enroll.PathStatus:
		return a.status(), nil
	case enroll.PathLeave:
		go a.leave()
		return nil, nil
	case recovery.PathSurvey:
		return recoverer.Survey(r.Context())
	case recovery.PathHosts:
		return recoverer.Hosts(), nil
	case "/v1/acl/tokens":
		all, _, err := a.ACLTokens(r.Context(), berth.QueryOptions{})
		return all, err // the fields that a join reads have the same names in the API
	case "/v1/acl/token/" + revokedAccessor:
		return a.ACLWrite(r.Context(), berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: revokedAccessor}})
	case recovery.PathOwn:
		var archive bytes.Buffer
		err = recoverer.SaveOwn(&archive)
		return archive.Bytes(), err
	case recovery.PathWrites:
		var other recovery.Baseline
		err = json.NewDecoder(r.Body).Decode(&other)
		return recoverer.Writes(other), err
	case recovery.PathStep:
		var step recovery.Step
		err = json.NewDecoder(r.Body).Decode(&step)
		return step, cmp.Or(err, recoverer.Take(r.Context(), step))
	}
	return nil, errors.New("the simulated agent does not know this request")
}

// systemctl takes the arguments of the real program.
func (h *simHost) systemctl(args []string) (string, error) {
	a, failed := h.current()
	switch {
	case args[0] == "stop":
		h.stop()
	case args[0] == "restart", args[0] == "start" && a == nil:
		h.stop()
		time.Sleep(50 * time.Millisecond) // a process takes time to start, in which the command gets the lock
		return "", h.start()
	case slices.Contains(args, "ActiveState") && a != nil:
		return "active", nil
	case slices.Contains(args, "ActiveState") && failed:
		return "failed", nil
	case slices.Contains(args, "ActiveState") && h.queued.Load():
		return "activating", nil
	case slices.Contains(args, "Job") && h.queued.Load():
		return "17", nil
	}
	return "", nil
}

// await returns the agent once its status is as wanted.
func (h *simHost) await(want func(enroll.Status) bool) (a *simAgent) {
	h.t.Helper()
	testutil.Eventually(h.t, time.Minute, 100*time.Millisecond, func() error {
		if a, _ = h.current(); a == nil {
			return errors.New(h.name + " does not run")
		}
		if s := a.status(); s.Starting || !want(s) {
			return fmt.Errorf("%s has the status %+v", h.name, s)
		}
		return nil
	})
	return a
}

func works(s enroll.Status) bool { return s.HasLeader && s.Registered }

// up starts the agent, and waits until it works.
func (h *simHost) up() *simHost {
	h.t.Helper()
	testutil.NoError(h.t, h.start())
	h.await(works)
	return h
}

func (h *simHost) put(key string) {
	_, err := h.await(works).KVApply(h.t.Context(), berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: key, Value: []byte("v")}})
	testutil.NoError(h.t, err)
}

const revokedAccessor = "b0000000-0000-4000-8000-000000000001"

// writeToken creates or deletes the token with revokedAccessor.
func (h *simHost) writeToken(verb string) {
	token := berth.ACLToken{AccessorID: revokedAccessor, SecretID: berth.NewUUID()}
	_, err := h.await(works).ACLWrite(h.t.Context(), berth.ACLOp{Verb: verb, Token: &token})
	testutil.NoError(h.t, err)
}

// keys returns those of the host's cluster.
func (h *simHost) keys() []string {
	if !h.await(works).status().Server {
		return h.other.keys()
	}
	entries, _, err := h.await(works).KVList(h.t.Context(), "", berth.QueryOptions{})
	testutil.NoError(h.t, err)
	return plain.Each(entries, func(e *berth.KVEntry) string { return e.Key })
}

func (h *simHost) joinToken() jointoken.Token {
	a, expires := h.await(works), time.Now().Add(time.Hour)
	token := berth.ACLToken{
		AccessorID: berth.NewUUID(), SecretID: berth.NewUUID(), Description: jointoken.Description, Local: true, Expires: expires.UnixNano(),
	}
	_, err := a.ACLWrite(h.t.Context(), berth.ACLOp{Verb: berth.ACLCreate, Token: &token})
	testutil.NoError(h.t, err)
	issuer := jointoken.Issuer{Cluster: a.status().Cluster, Accessor: token.AccessorID, SecretID: token.SecretID}
	t, err := issuer.Token([]netip.AddrPort{netip.MustParseAddrPort(h.ip + ":8300")}, expires)
	testutil.NoError(h.t, err)
	return t
}

// saveBackup returns the path of a file outside the host.
func (h *simHost) saveBackup() string {
	var archive bytes.Buffer
	testutil.NoError(h.t, h.await(works).SnapshotSave(h.t.Context(), &archive))
	h.write("../backup.snap", archive.String())
	return filepath.Join(h.root, "../backup.snap")
}

// file is an entry of a disk.
type file struct {
	mode    fs.FileMode
	content string // or the target of a link
}

// readDisk returns all that is below dir, by relative path.
func readDisk(t *testing.T, dir string) map[string]file {
	files := map[string]file{}
	testutil.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil { // an agent has renamed a temporary file
			return nil
		}
		content, err := os.Readlink(filepath.Join(dir, name))
		if err != nil {
			text, _ := os.ReadFile(filepath.Join(dir, name)) // a directory has none
			content = string(text)
		}
		files[name] = file{info.Mode(), content}
		return nil
	}))
	return files
}

// writeDisk replaces dir with what readDisk has returned.
func writeDisk(t *testing.T, dir string, files map[string]file) {
	testutil.NoError(t, os.RemoveAll(dir))
	for _, name := range slices.Sorted(maps.Keys(files)) {
		switch f, path := files[name], filepath.Join(dir, name); f.mode.Type() {
		case fs.ModeDir:
			testutil.NoError(t, os.MkdirAll(path, f.mode.Perm()))
		case fs.ModeSymlink:
			testutil.NoError(t, os.Symlink(f.content, path))
		default:
			testutil.NoError(t, os.WriteFile(path, []byte(f.content), f.mode))
		}
	}
}
