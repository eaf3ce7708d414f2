package store

import (
	"context"
	"reflect"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/store/internal/liveness"
	"berth/store/internal/peersync"
	"berth/store/replica"
	"berth/store/state"
)

// liveFile is datadir.Peers. Without it, a restart would take an agent back to its replica.
type liveFile struct {
	Version   uint64
	Roster    string            `json:",omitempty"` // its ID: another cluster's hosts mean nothing
	Hosts     []liveness.Memory `json:",omitempty"`
	Instances []peersync.Memory `json:",omitempty"`
}

const liveSavePause = time.Second

func (l *Live) emptyFile() liveFile {
	f := liveFile{Version: datadir.Peers.Version}
	if r := l.store.credentials.Roster(); r != nil {
		f.Roster = r.ID
	}
	return f
}

func (l *Live) load() liveFile {
	f, _, _ := datadir.LoadJSON[liveFile](datadir.Peers.In(l.store.dataDir.Path), l.store.log) // it is never refused
	if empty := l.emptyFile(); f.Roster != empty.Roster || l.store.absence != "" {
		return empty
	}
	f.Version = datadir.Peers.Version
	return f
}

// formerReplica returns that of a client which `berth recover` has just made the server. It is newer than the backup.
func (l *Live) formerReplica() *state.Store {
	if !l.store.recovery.Seeded() {
		return nil
	}
	return replica.Open(l.store.dataDir.Join(datadir.Replica.Name), nil, l.store.log).State()
}

// save keeps the file current until ctx ends, and once more then.
func (l *Live) save(ctx context.Context) error {
	for {
		ended := ctx.Err() != nil
		hosts, hostsChanged := l.Hosts()
		instancesChanged, now := l.Changed(), l.emptyFile()
		if now.Hosts = hosts.Memory; l.exchange != nil {
			now.Instances = l.exchange.Memory()
		}
		if !reflect.DeepEqual(now, l.saved) {
			if err := datadir.Peers.In(l.store.dataDir.Path).SaveJSON(now); err != nil {
				l.store.log.Debug("what this agent knows of other hosts is not saved", "err", err)
			} else {
				l.saved = now
			}
		}
		if ended {
			return nil
		}
		_ = backoff.Sleep(ctx, liveSavePause)
		select {
		case <-ctx.Done():
		case <-hostsChanged:
		case <-instancesChanged:
		}
	}
}
