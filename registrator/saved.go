package registrator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir/disk"
	"berth/internal/datadir/format"
	"berth/internal/datadir/sealed"
	"berth/internal/problems"
)

const (
	ownedFile    = "docker.json"
	ownedLock    = "docker.lock"
	ownedVersion = 1
	saveEvery    = time.Second
	bootIDFile   = "/proc/sys/kernel/random/boot_id"
)

// owned is docker.json: what this agent has registered, since which boot of the host, and from which engine.
type owned struct {
	Version    int
	BootID     string
	Engine     string
	Node       string
	Containers map[string]ownedContainer
	Crashes    []problems.Crash `json:",omitempty"` // 0.1.0 ignores them

	// 0.2.0 ignores these.
	Bridges  *berth.Bridges            `json:",omitempty"`
	Projects map[string]*projectMember `json:",omitempty"` // by container ID
}

type ownedContainer struct {
	Name     string
	Services []berth.ServiceDefinition
	Health   health `json:",omitzero"` // 0.2.0 ignores it
}

// lockDir keeps other agents from using dir.
func lockDir(dir string) (unlock func(), err error) {
	if dir == "" {
		return func() {}, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, ownedLock), os.O_CREATE|os.O_RDWR, 0o600)
	switch {
	case disk.Full(err): // to register containers matters more than the lock
		return func() {}, nil
	case err != nil:
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, fmt.Errorf("another agent watches Docker with data directory %s: stop it, or give this one its own", dir)
	}
	return func() { f.Close() }, nil
}

// loadOwned restores what was registered before a restart of the agent, so that no service is removed before its container
// has been inspected. After a reboot of the host no container runs: then the set is empty.
// It fails only for a newer format, which the next save would overwrite.
func (r *Registrator) loadOwned() error {
	r.mu.Lock()
	r.state.nodeAddr, r.state.nodeAddr6 = r.cfg.nodeAddresses()
	if r.cfg.Unfit(r.state.nodeAddr) != "" && r.cfg.Unfit(r.state.nodeAddr6) != "" {
		r.log.Warn("other hosts cannot reach the node's address, published ports are not registered",
			"address", r.state.nodeAddr, "remedy", "set the advertise address")
	}
	r.mu.Unlock()
	if r.cfg.DataDir == "" {
		return nil
	}
	path := filepath.Join(r.cfg.DataDir, ownedFile)
	f, err := readOwned(path, r.log)
	var beforeBoot map[string]ownedContainer
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case errors.Is(err, format.ErrNewer):
		return fmt.Errorf("%w, or move the file away: it is rebuilt from the engine", err)
	case err != nil:
		r.log.Warn("docker.json cannot be read, starting without it", "file", path, "err", err)
		return nil // what the catalog has stays until the first pass is complete
	case f.BootID != bootID():
		r.log.Info("the host was restarted, the services of its former containers are removed", "containers", len(f.Containers))
		f.Containers, beforeBoot = nil, f.Containers
	case f.Node != r.cfg.Node:
		r.log.Info("the node has another name now, its services are registered again", "before", f.Node)
		return nil // under the old name the instances stay until the first pass is complete
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.state
	s.engineID = f.Engine
	s.loaded, s.changed = true, true
	for id, c := range beforeBoot { // one that a power cut has ended for good is a crash
		rec := s.record(id)
		rec.name, rec.ending.services = c.Name, serviceNames(c.Services)
	}
	for _, crash := range f.Crashes {
		s.crashes[crash.ContainerID] = &crash
		s.record(crash.ContainerID).name = crash.Container // so that it is inspected
	}
	for id, c := range f.Containers {
		rec := s.record(id)
		rec.name, rec.defs, rec.health = c.Name, c.Services, c.Health
	}
	return nil
}

// loadTopology restores the topology, also after a reboot. DNS needs it before Run, which reports what is wrong with the
// file.
func (s *shared) loadTopology() {
	if s.cfg.DataDir == "" {
		return
	}
	if f, err := readOwned(filepath.Join(s.cfg.DataDir, ownedFile), slog.New(slog.DiscardHandler)); err == nil {
		s.bridges.Store(f.Bridges)
		s.projects.restore(f.Projects)
	}
}

func readOwned(path string, log *slog.Logger) (owned, error) {
	var f owned
	b, err := sealed.Read(path, log)
	if err != nil {
		return f, err
	}
	if err := format.CheckJSON(path, b, "Version", ownedVersion); err != nil {
		return f, err
	}
	if err := json.Unmarshal(b, &f); err != nil {
		return owned{}, err
	}
	if f.Version != ownedVersion {
		return owned{}, fmt.Errorf("format version %d is not known", f.Version)
	}
	return f, nil
}

// bootID identifies this boot of the host; "" where the kernel has no such ID.
func bootID() string {
	b, err := os.ReadFile(bootIDFile)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// engine is the ID of the engine from which the instances of rec came.
func (rec *record) engine() string {
	if len(rec.defs) == 0 {
		return ""
	}
	return rec.defs[0].Meta[berth.MetaEngine]
}

// saveLoop writes the file after changes, at most once a second, and once more at the end.
func (r *Registrator) saveLoop(ctx context.Context) error {
	if r.cfg.DataDir == "" {
		return nil
	}
	behind, failed := false, false
	write := func() {
		err := r.writeOwned()
		if err != nil && !failed {
			r.log.Warn("writing docker.json failed, trying again", "err", err)
		}
		behind, failed = false, err != nil
		if failed {
			r.save.fire()
		}
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-r.save:
			behind = true
			if backoff.Sleep(ctx, saveEvery) == nil {
				write()
			}
		}
	}
	select {
	case <-r.save:
		behind = true
	default:
	}
	if behind {
		write()
	}
	return nil
}

func (r *Registrator) writeOwned() error {
	f := owned{Version: ownedVersion, BootID: bootID(), Node: r.cfg.Node, Containers: map[string]ownedContainer{}}
	f.Bridges, f.Projects = r.Bridges(), r.projects.all()
	r.mu.Lock()
	f.Engine, f.Crashes = r.state.engineID, r.state.sortedCrashes()
	for id, rec := range r.state.records {
		if len(rec.defs) > 0 {
			f.Containers[id] = ownedContainer{rec.name, rec.defs, rec.health}
		}
	}
	r.mu.Unlock()
	b, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return sealed.Write(filepath.Join(r.cfg.DataDir, ownedFile), b, 0o600)
}
