package consensus

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/join/clusterid"
	"berth/internal/text/textfile"
)

// recover replaces raft's configuration by the one in raft/peers.json, and removes the file. An operator writes this file
// after the loss of a quorum.
func (l *Log) recover(rc *raft.Config) error {
	if l.opt.Dir == "" {
		return nil
	}
	file := filepath.Join(l.opt.Dir, peersFile)
	if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	conf, err := readPeers(file)
	if err != nil {
		return fmt.Errorf("recover with %s: %w: it must be a list of {\"id\", \"address\", \"non_voter\"}", file, err)
	}
	if err := checkPeers(conf, l.opt.ID); err != nil {
		return fmt.Errorf("recover with %s: %w", file, err)
	}
	if kept := l.disk.kept(); kept != "" {
		return fmt.Errorf("recover with %s: this server's data were damaged and set aside, and no other server has sent its data: "+
			"replace wal, snapshots and record in %s by those in %s, and start again", file, l.opt.Dir, kept)
	}
	if err := l.fork(rc, conf); err != nil {
		return fmt.Errorf("recover with %s: %w", file, err)
	}
	if err := l.disk.complete(); err != nil {
		return fmt.Errorf("recover with %s: %w", file, err)
	}
	if err := os.Remove(file); err != nil {
		return fmt.Errorf("remove %s after the recovery: %w", file, err)
	}
	l.log.Error("raft configuration was replaced from peers.json", "servers", len(conf.Servers),
		"cluster_id", l.ClusterID())
	return nil
}

// fork replaces the configuration. The servers that are left out may return and go on with the old
// history, so the cluster gets a new ID. That is stored first: after a crash the old voters are not known.
func (l *Log) fork(rc *raft.Config, conf raft.Configuration) error {
	l.identity.mu.Lock()
	defer l.identity.mu.Unlock()
	before := l.identity.id
	lastIndex, err := l.logs.LastIndex()
	if err != nil {
		return err
	}
	// A recovery empties the log. If it is still empty, the operator corrects the last attempt.
	again := lastIndex == 0
	if before != "" && l.disk.losesVoter(conf) {
		var ids []string
		for _, s := range conf.Servers {
			ids = append(ids, string(s.ID))
		}
		// The servers that are left out may have other entries beyond the committed ones.
		at := clusterid.Point{Index: l.disk.committed(), Time: time.Now()}
		if err := l.storeClusterID(clusterid.Recovered(before, ids, again, at)); err != nil {
			return err
		}
	}
	if err := raft.RecoverCluster(rc, l.opt.NewMachine(), l.logs, l.stable, l.snaps, l.trans, conf); err != nil {
		return errors.Join(err, l.storeClusterID(before))
	}
	return nil
}

// losesVoter reports whether conf lacks a voter that the files had at the start.
func (d *storage) losesVoter(conf raft.Configuration) bool {
	return slices.ContainsFunc(d.opened, func(old raft.Server) bool {
		stays := func(s raft.Server) bool { return s.ID == old.ID && s.Suffrage == raft.Voter }
		return old.Suffrage == raft.Voter && !slices.ContainsFunc(conf.Servers, stays)
	})
}

// readPeers reads the format of raft.ReadConfigJSON, which takes no byte order mark.
// raft.RecoverCluster checks for duplicates and voters.
func readPeers(file string) (conf raft.Configuration, err error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return conf, err
	}
	var peers []struct {
		ID       string `json:"id"`
		Address  string `json:"address"`
		NonVoter bool   `json:"non_voter"`
	}
	if err := textfile.DecodeJSON(data, &peers); err != nil {
		return conf, err
	}
	for _, p := range peers {
		// Nobody sees a space around a pasted ID, but it would name another server.
		server := raft.Server{
			ID:      raft.ServerID(textfile.Token([]byte(p.ID))),
			Address: raft.ServerAddress(textfile.Token([]byte(p.Address))),
		}
		if p.NonVoter {
			server.Suffrage = raft.Nonvoter
		}
		conf.Servers = append(conf.Servers, server)
	}
	return conf, nil
}

// checkPeers refuses a configuration with which the server with an ID could never have a leader.
func checkPeers(conf raft.Configuration, id string) error {
	own := false
	for _, s := range conf.Servers {
		own = own || string(s.ID) == id
		if _, _, err := net.SplitHostPort(string(s.Address)); err != nil {
			return fmt.Errorf("the address of server %q is %q: give host and server port", s.ID, s.Address)
		}
	}
	if !own {
		return fmt.Errorf("this server, %q, is not in the list: add it, or delete the file", id)
	}
	return nil
}

// Salvage applies the whole log in o.Dir to o.Machine without starting raft, and returns the cluster's ID. That includes
// the entries whose commit this server has not heard of. Opening may repair files, so o.Dir should be a copy.
func Salvage(o Options) (clusterID string, err error) {
	l, err := Open(o)
	if err != nil {
		return "", err
	}
	defer l.Close()
	if l.disk.kept() != "" {
		return "", errors.New("the raft files are corrupt")
	}
	last, err := l.logs.LastIndex()
	if err != nil {
		return "", err
	}
	return l.ClusterID(), l.replay(last)
}
