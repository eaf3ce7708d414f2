package registrator

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/host/boot"
	"berth/internal/problems"
	"berth/registrator/internal/engine"
	"berth/registrator/internal/process"
	"berth/registrator/internal/projects"
)

const saveEvery = time.Second

// owned is docker.json: what this agent has registered, since which boot of the host, and from which engine.
type owned struct {
	Version    uint64
	BootID     string
	Engine     string
	Node       string
	Containers map[string]ownedContainer
	Crashes    []problems.Crash `json:",omitempty"` // 0.1.0 ignores them

	// 0.2.0 ignores these.
	Bridges  *berth.Bridges              `json:",omitempty"`
	Projects map[string]*projects.Member `json:",omitempty"` // by container ID

	Init   string    `json:",omitempty"` // see process.InitName; 0.4.0 ignores it
	Booted time.Time `json:",omitzero"`  // by the same clock as Crashes; 0.5.0 ignores it
}

type ownedContainer struct {
	Name     string
	Services []berth.ServiceDefinition
	Health   health `json:",omitzero"` // 0.2.0 ignores it
	clues           // 0.4.0 ignores them
}

// lockDir keeps other agents from using dir.
func lockDir(dir string) (unlock func(), err error) {
	if dir == "" {
		return func() {}, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(datadir.DockerLock.In(dir).Path, os.O_CREATE|os.O_RDWR, 0o600)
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
	r.state.settings.nodeAddr, r.state.settings.nodeAddr6 = r.cfg.nodeAddresses()
	if r.cfg.Unfit(r.state.settings.nodeAddr) != "" && r.cfg.Unfit(r.state.settings.nodeAddr6) != "" {
		r.log.Warn("other hosts cannot reach the node's address, published ports are not registered",
			"address", r.state.settings.nodeAddr, "remedy", "set the advertise address")
	}
	r.mu.Unlock()
	f, ok, err := readOwned(r.cfg.DataDir, r.log)
	var beforeBoot map[string]ownedContainer
	switch {
	case !ok:
		return err // what the catalog has stays until the first pass is complete
	case f.BootID != boot.Current().Kernel:
		r.log.Info("the host was restarted, the services of its former containers are removed", "containers", len(f.Containers))
		f.Booted, f.Containers, beforeBoot = time.Time{}, nil, f.Containers
	case f.Node != r.cfg.Node:
		r.log.Info("the node has another name now, its services are registered again", "before", f.Node)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.state
	s.engineID = f.Engine
	s.crashes.Restore(f.Crashes, f.Booted)
	s.loaded, s.changed = true, true
	for id, c := range beforeBoot { // one that a power cut has ended for good is a crash
		rec := s.record(id)
		rec.name, rec.lastDefs = c.Name, c.Services
		rec.gates, rec.held = c.gates(), c.Held
		rec.phase = &unseen{clues: clues{Proofs: c.Proofs, Stopped: c.Stopped, Held: c.Held}}
	}
	for _, crash := range f.Crashes {
		s.record(crash.ContainerID).name = crash.Container // so that it is inspected
	}
	s.restore(&f)
	return nil
}

// filterRestored applies this agent's rules for metadata to the instances from docker.json. A container that has ended
// may keep them for good.
func (s *state) filterRestored(rec *record, c *engine.Container) {
	defs := slices.Clone(rec.defs)
	for i := range defs {
		defs[i].Meta = s.labels.FilterMeta(&c.Container, defs[i].Meta)
	}
	s.setDefs(rec, defs)
}

// loadTopology restores the topology, also after a reboot. DNS needs it before Run, which reports what is wrong with the
// file.
func (s *shared) loadTopology() {
	if f, ok, _ := readOwned(s.cfg.DataDir, nil); ok {
		s.bridges.Store(f.Bridges)
		s.projects.Restore(f.Projects)
	}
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
	file := ownedFile{dir: r.cfg.DataDir}
	changed, failed := false, false
	write := func() {
		mustSync := r.dismissed.Swap(false) || ctx.Err() != nil
		err := file.write(r.owned(), mustSync)
		if err != nil && !failed {
			r.log.Warn("writing docker.json failed, trying again", "err", err)
		}
		failed = err != nil
		if failed {
			r.save.fire()
		}
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-r.save:
			changed = true
			if backoff.Sleep(ctx, saveEvery) == nil {
				write()
			}
		}
	}
	if changed || len(r.save) > 0 {
		write()
	}
	return nil
}

// owned returns what is to be saved.
func (r *Registrator) owned() owned {
	f := owned{Version: datadir.Docker.Version, BootID: boot.Current().Kernel, Node: r.cfg.Node, Containers: map[string]ownedContainer{}}
	f.Bridges, f.Projects, f.Init = r.Bridges(), r.projects.All(), process.InitName()
	r.mu.Lock()
	defer r.mu.Unlock()
	f.Engine = r.state.engineID
	f.Crashes, f.Booted = r.state.crashes.Saved()
	for id, rec := range r.state.records {
		if rec.worthSaving() {
			f.Containers[id] = ownedContainer{Name: rec.name, Services: rec.defs, Health: rec.health, clues: rec.clues()}
		}
	}
	return f
}
