package consensus

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"berth"
)

// Server is a member of raft.
type Server struct {
	ID    string
	Addr  string
	Voter bool
}

// Servers lists raft's members as this server knows them, and the index of that list.
func (l *Log) Servers() ([]Server, uint64) {
	r := l.raft.Load()
	if r == nil {
		return nil, 0
	}
	f := r.GetConfiguration() // is answered at once
	var out []Server
	for _, s := range f.Configuration().Servers {
		out = append(out, Server{string(s.ID), string(s.Address), s.Suffrage == raft.Voter})
	}
	return out, f.Index()
}

// Voters returns the IDs of those servers that vote.
func Voters(all []Server) (ids []string) {
	for _, s := range all {
		if s.Voter {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// configuration lists raft's members without copying them. Do not change the result.
func (l *Log) configuration() []raft.Server {
	if r := l.raft.Load(); r != nil {
		return r.GetConfiguration().Configuration().Servers
	}
	return nil
}

// AddServer adds a server, or changes its address. Like the next two, it works only on the leader.
func (l *Log) AddServer(s Server) error {
	r := l.raft.Load()
	add := r.AddNonvoter
	if s.Voter {
		add = r.AddVoter
	}
	return l.wait(add(raft.ServerID(s.ID), raft.ServerAddress(s.Addr), 0, raftTimeout))
}

// RemoveServer removes a server, unless Options.MayRemove refuses. No vote ends in any other way.
func (l *Log) RemoveServer(id string) error {
	l.removing.Lock()
	defer l.removing.Unlock()
	if l.opt.MayRemove != nil {
		if err := l.opt.MayRemove(id); err != nil {
			return err
		}
	}
	return l.wait(l.raft.Load().RemoveServer(raft.ServerID(id), 0, raftTimeout))
}

// HandOver makes another server the leader. If to is the zero Server, it is the one whose log reaches furthest.
func (l *Log) HandOver(to Server) error {
	if to.ID == "" {
		return l.wait(l.raft.Load().LeadershipTransfer())
	}
	return l.wait(l.raft.Load().LeadershipTransferToServer(raft.ServerID(to.ID), raft.ServerAddress(to.Addr)))
}

// Alone tells whether this server is the only voter. One that is being refilled is not, even while it passes through
// an old configuration in which it was.
func (l *Log) Alone() bool {
	all, _ := l.Servers()
	return slices.Equal(Voters(all), []string{l.opt.ID}) && !l.disk.lacksEntries()
}

// Empty tells whether this server has never been in a cluster.
func (l *Log) Empty() bool {
	r := l.raft.Load()
	return r != nil && !l.Refilling() && len(l.configuration()) == 0 && r.LastIndex() == 0
}

// ExpectFirst allows another server to bootstrap a cluster with this one. This server then lacks nothing.
func (l *Log) ExpectFirst() error { return l.disk.complete() }

// Bootstrap writes the first configuration, and makes this server a candidate.
func (l *Log) Bootstrap(servers []Server) error {
	r := l.raft.Load()
	if r == nil {
		return berth.ErrNoLeader
	}
	var c raft.Configuration
	for _, s := range servers {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(s.ID), Address: raft.ServerAddress(s.Addr)})
	}
	err := l.found(r, c)
	// Stop may come at any point. The next start goes on as after a crash.
	stopped := errors.Is(err, raft.ErrRaftShutdown) || errors.Is(err, fs.ErrClosed)
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) && !stopped {
		return fmt.Errorf("bootstrap raft: %w", err)
	}
	if err == nil {
		l.elect()
	}
	return nil
}

// found writes the first configuration and a new cluster ID, unless a leader has claimed this server meanwhile.
func (l *Log) found(r *raft.Raft, c raft.Configuration) error {
	l.identity.mu.Lock()
	defer l.identity.mu.Unlock()
	if l.identity.id != "" {
		return raft.ErrCantBootstrap
	}
	if err := l.disk.complete(); err != nil {
		return err
	}
	if err := r.BootstrapCluster(c).Error(); err != nil {
		return err
	}
	return l.adoptLocked(rand.Text())
}

// elect makes a follower a candidate without waiting for a timeout. It gives raft the message with which a leader hands
// over. If that fails, the timeout does the same.
func (l *Log) elect() {
	if l.raft.Load().State() != raft.Follower {
		return // the timeout came first, and the message would depose this server if it has won
	}
	from := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(l.opt.ID), Addr: []byte(l.opt.Addr)}
	l.handle(raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: from}})
}

// Autopilot makes an autopilot for this server's raft.
func (l *Log) Autopilot(app autopilot.ApplicationIntegration, opts ...autopilot.Option) *autopilot.Autopilot {
	return autopilot.New(piloted{l.raft.Load(), l}, app, append(opts, autopilot.WithLogger(l.log))...)
}

// piloted is raft as autopilot sees it, which removes servers as everybody else does.
type piloted struct {
	*raft.Raft
	log *Log
}

func (p piloted) RemoveServer(id raft.ServerID, _ uint64, _ time.Duration) raft.IndexFuture {
	return finished{p.log.RemoveServer(string(id))}
}

// finished is a future that has its result. Autopilot reads no index.
type finished struct{ err error }

func (f finished) Error() error { return f.err }
func (finished) Index() uint64  { return 0 }
