package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/host/hostnet"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/internal/text/textfile"
	"berth/store/consensus"
	"berth/store/internal/decommission"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
)

// absence is why an agent stays out of its cluster, as datadir.Left has it; "" for a member. It does not change
// while a Store runs: the agent starts again to go out or to come back.
type absence string

const (
	absenceLeft    absence = "left"
	absenceRemoved absence = "removed" // from a cluster without host certificates
	absenceRevoked absence = "revoked" // followed by the public key that it applies to
)

// loadAbsence reads the mark, and takes the join addresses from an agent that has it.
func loadAbsence(cfg *Config) absence {
	file := datadir.Left.In(cfg.DataDir)
	if _, err := os.Stat(file.Path); err != nil {
		return ""
	}
	why, key := absenceLeft, ""
	_, _ = file.Load(cfg.Logger, func(body []byte) error { // it is never refused
		word, rest, _ := strings.Cut(strings.TrimSpace(string(body)), " ")
		if a := absence(word); a == absenceRemoved || a == absenceRevoked {
			why, key = a, rest
		}
		return nil
	})
	if why == absenceLeft && !cfg.SetUpByInit { // it has been configured by hand since
		return ""
	}
	// When `berth init -join` gives this host a new key, the agent that still runs learns that its old one is revoked.
	if why == absenceRevoked {
		if c, _ := hostcert.Load(cfg.DataDir, cfg.Logger); c == nil || string(c.Key.Public()) != key {
			return ""
		}
	}
	cfg.Join.LAN, cfg.Join.WAN = nil, nil
	return why
}

func (a absence) finding() problems.Finding {
	why := "this host has left its cluster with `berth leave`"
	remedy := "To return, run `berth join ADDRESS` here, with the address of a server, or `berth init -join TOKEN`."
	switch a {
	case absenceRemoved:
		why = "this host was removed from its cluster"
	case absenceRevoked:
		why = "this host was removed from its cluster, or replaced by a namesake: its certificate was revoked"
		remedy = "To return, run `berth init -join TOKEN` here, " +
			"with a token from a server's `berth join-token create`."
	}
	remedy += " To retire this host, run `berth host uninstall` here, restart Docker if it says so, and remove berth."
	return problems.Finding{Kind: problems.KindLeft, Why: why + ", so it only forwards DNS queries", Remedy: remedy}
}

// stayOut closes gossip in both directions, since other agents' retry_join may name this host.
func (s *Store) stayOut() {
	why := s.absence.finding().String()
	s.log.Warn(why)
	s.directory.Leaving.Store(true)
	s.directory.Refuse(why)
	_, _ = datadir.CLIToken.In(s.dataDir.Path).Load(nil, func(text []byte) error { // it is never refused
		s.formerRoot = textfile.Token(text)
		return nil
	})
	refusal := &berth.InvalidError{Status: http.StatusServiceUnavailable, Text: why}
	s.absent, s.router.role = true, absentRole{role: s.role, server: s.cfg.Server, refusal: refusal, isExport: s.isExport}
}

// declineLeadership reports whether this server is out of its cluster but has won an election, and then returns once
// another voter leads. It does not remove its own vote, which the quorum may need.
func (s *server) declineLeadership(ctx context.Context) bool {
	others := s.otherVoters()
	if !s.absent || len(others) == 0 {
		return false
	}
	s.log.Warn("this server is out of its cluster but still has a vote, so it hands leadership over; " +
		"on another server run: " + decommission.Command("", s.cfg.NodeName))
	for s.handOvers.Wait(ctx) == nil {
		// Raft's own choice could always be the same server, which may be down or out too.
		if err := s.raft.HandOver(others[rand.IntN(len(others))]); err != nil {
			s.log.Debug("hand over leadership, will try again", "err", err)
		}
	}
	return true
}

func (s *server) otherVoters() []consensus.Server {
	peers, _ := s.raft.Servers()
	return slices.DeleteFunc(peers, func(p consensus.Server) bool { return !p.Voter || p.ID == s.self.ID })
}

func (s *server) onlyVoter() bool {
	peers, _ := s.raft.Servers()
	return len(peers) > 0 && len(s.otherVoters()) == 0
}

func (s *server) leadsAlone() bool { return s.started.Load() && s.leads() && len(s.otherVoters()) == 0 }

// Rights returns what a token may do. Root's token ends with the membership, but while this host is out it still
// controls the own agent, so that root can tell it to join.
func (s *Store) Rights(ctx context.Context, secret string) (*acl.Rights, error) {
	switch {
	case !s.isFormerRoot(secret):
		return s.control.Rights(ctx, secret)
	case s.retired():
		return acl.ForExport(s.cfg.NodeName), nil
	}
	return acl.ForRecovery(s.cfg.NodeName), nil
}

// AutopilotHealth is what the leader thinks of the servers. A retired datacenter's last server still leads its raft,
// but must not pass for a working cluster.
func (s *Store) AutopilotHealth() (berth.AutopilotHealth, error) {
	if s.absence != "" {
		return berth.AutopilotHealth{}, berth.ErrNotLeader
	}
	return s.operator.AutopilotHealth()
}

// absentRole withholds the catalog, which no longer follows the cluster. Its tokens still guard the API.
type absentRole struct {
	role
	server   bool
	refusal  error
	isExport func(*http.Request, berth.Route) bool
}

func (absentRole) synced() bool          { return false }
func (a absentRole) readable(bool) error { return a.refusal }
func (absentRole) holdsACL() []string    { return nil }

func (absentRole) editKeys(context.Context, rpc.KeyringRequest) (done bool, err error) {
	return false, nil
}

// deniesAlone does not wait for a server to catch up: it never will.
func (a absentRole) deniesAlone(noLeader error) error {
	if a.server {
		return nil
	}
	return noLeader
}

func (a absentRole) forward(w http.ResponseWriter, r *http.Request, route berth.Route) (answered bool) {
	if a.isExport(r, route) {
		return false
	}
	http.Error(w, a.refusal.Error(), http.StatusServiceUnavailable)
	return true
}

// CheckLeave refuses the leave of a server whose vote the quorum needs. It changes nothing.
func CheckLeave(ctx context.Context, s *Store) error {
	if err := s.operator.checkLeave(ctx); err != nil {
		return fmt.Errorf("%w. To take the whole cluster down, stop the agents instead", err)
	}
	return nil
}

// MarkLeft makes a host of `berth init` stay out of its cluster from its next start on. The only voter is exempt:
// it has the datacenter's data, and there would be nothing left to join.
func MarkLeft(s *Store) error {
	if s.absence != "" {
		return nil
	}
	if s.onlyVoter() {
		s.log.Info("this is the only server, so its next start continues the cluster")
		return nil
	}
	defer s.announcer.AnnounceLeave()
	if !s.cfg.SetUpByInit {
		return nil
	}
	return s.markAbsence(string(absenceLeft))
}

func (s *Store) markAbsence(why string) error {
	return datadir.Left.In(s.dataDir.Path).Save(why + "\n")
}

// comeBack ends the absence, unless the addresses are mistyped. The caller repeats its join after the restart.
func (s *Store) comeBack(addrs []string, wan bool) error {
	if wan || s.absence == absenceRevoked {
		return berth.Invalid(s.absence.finding().String())
	}
	if err := s.anyListens(addrs); err != nil {
		return fmt.Errorf("this host stays out of its cluster: %w", err)
	}
	if err := os.Remove(s.dataDir.Join(datadir.Left.Name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := disk.SyncDir(s.dataDir.Path); err != nil {
		return err
	}
	signal.Wake(s.returning)
	return &berth.InvalidError{Status: http.StatusServiceUnavailable, Text: removal.Returning}
}

const listensTimeout = 3 * time.Second

func (s *Store) anyListens(addrs []string) error {
	err := errors.New("no address was given")
	for _, addr := range addrs {
		if _, _, noPort := net.SplitHostPort(addr); noPort != nil {
			addr = membership.JoinHostPort(addr, strconv.Itoa(s.directory.LAN.Port()))
		}
		var conn net.Conn
		if conn, err = hostnet.DialTimeout(context.Background(), s.rpc.Network, addr, listensTimeout); err == nil {
			return conn.Close()
		}
	}
	return err
}

// awaitReturn ends Run with ErrRejoin after comeBack.
func (s *Store) awaitReturn(ctx context.Context) error {
	if !signal.Await(ctx, s.returning) {
		return nil
	}
	s.log.Info("this host was told to join, and starts again as a member")
	return ErrRejoin
}
