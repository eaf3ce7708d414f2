package gossip

// These tests hold memberlist and serf to the formats and the behavior that berth uses and their APIs do not promise.

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth"
	"berth/internal/datadir/lastaddr"
	"berth/internal/testkit/testutil"
)

func TestLibrary_TagEncoding(t *testing.T) {
	want := map[string]string{"id": "1", "dc": ""}
	p := runPool(t, "a", func(c *Config) { c.Tags = want })
	tags, err := decodeTags(p.serf.Load().Memberlist().LocalNode().Meta)
	testutil.NoError(t, err)
	testutil.Equal(t, tags, want)
}

func TestLibrary_StatusNumbers(t *testing.T) {
	for theirs, ours := range map[serf.MemberStatus]berth.MemberStatus{
		serf.StatusNone: berth.MemberNone, serf.StatusAlive: berth.MemberAlive, serf.StatusLeaving: berth.MemberLeaving,
		serf.StatusLeft: berth.MemberLeft, serf.StatusFailed: berth.MemberFailed,
	} {
		testutil.Equal(t, berth.MemberStatus(theirs), ours)
	}
}

func TestLibrary_SnapshotFormat(t *testing.T) {
	file, other := filepath.Join(t.TempDir(), "snapshot"), runPool(t, "host 2")
	want := map[string]string{"host 2": other.Address()}
	t.Run("runs", func(t *testing.T) {
		met := make(chan string, 64) // serf has passed the news to its file by then
		p := runPool(t, "host", func(c *Config) {
			c.Snapshot, c.OnMembers = file, func(changed []berth.Member) {
				for _, m := range changed {
					met <- m.Name
				}
			}
		})
		want["host"] = p.Address()
		testutil.NoError(t, joinPool(t, p, other))
		for name := ""; name != "host 2"; {
			name = <-met
		}
	})
	testutil.Equal(t, lastaddr.Members(file), want)
}

// The file must be complete when the response comes, since the agent may be killed before it saves the keys itself.
func TestLibrary_KeyringFile(t *testing.T) {
	first, second := NewKey(), NewKey()
	p := newPool(t, "a", func(c *Config) { c.Key, c.KeyringFile = first, filepath.Join(t.TempDir(), "keyring") })
	defer p.Close()
	s, err := p.start() // Run would remove the file
	testutil.NoError(t, err)
	defer s.Shutdown()
	p.net.receive()
	for _, op := range []string{"install", "use"} {
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if r := p.Keyring(op, second, 0, false); r.Error != "" {
				return fmt.Errorf("%s: %s", op, r.Error)
			}
			return nil
		})
	}
	text, err := os.ReadFile(p.changedKeyring())
	testutil.NoError(t, err)
	keys, err := parseKeyring(text)
	testutil.NoError(t, err)
	testutil.Equal(t, keys, []string{second, first})
	testutil.Equal(t, p.keyringText(), encodeKeyring(keys)) // serf changes the keyring that it was given, not a copy
}

// Serf replaces memberlist's other delegates with its own.
func TestLibrary_SerfKeepsMergeDelegates(t *testing.T) {
	p := newPool(t, "a")
	defer p.Close()
	c := p.serfConfig()
	s, err := serf.Create(c)
	testutil.NoError(t, err)
	defer s.Shutdown()
	if c.MemberlistConfig.Merge != (merge{p}) || c.MemberlistConfig.Alive != (merge{p}) {
		t.Errorf("the delegates are %T and %T", c.MemberlistConfig.Merge, c.MemberlistConfig.Alive)
	}
}

// A memberlist that refuses itself can still join, and its merge delegate gets the states of the peer's members.
func TestLibrary_PeekSeesStatesAndLeavesNoTrace(t *testing.T) {
	slowProbes := func(c *Config) { c.Timing.ProbeInterval = time.Hour } // probing ends by forgetting who has left
	stays, goes := runPool(t, "stays", slowProbes), runPool(t, "goes")
	testutil.NoError(t, joinPool(t, goes, stays))
	awaitMembers(t, stays, 2)
	testutil.NoError(t, goes.Leave())
	observer := newPool(t, "observer")
	defer observer.Close()
	for range 2 { // the second look would show a trace of the first
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			states := map[string]memberlist.NodeStateType{}
			for _, n := range observer.peek(stays.Address()) {
				states[n.Name] = n.State
			}
			if len(states) != 2 || states["stays"] != memberlist.StateAlive || states["goes"] != memberlist.StateLeft {
				return fmt.Errorf("the states are %v", states)
			}
			return nil
		})
	}
	testutil.Equal(t, len(stays.Members()), 2)
}

// A ping without a name is accepted, and without a port its ack goes to the source of the packet.
func TestLibrary_PingIsAnsweredAndLeavesNoTrace(t *testing.T) {
	key := NewKey()
	p := runPool(t, "a", func(c *Config) { c.Key = key })
	testutil.NoError(t, Ping(t.Context(), netip.MustParseAddrPort(p.Address()), key))
	// Alive messages are queued, so a member that joins later shows that earlier ones have been handled.
	testutil.NoError(t, joinPool(t, runPool(t, "b", func(c *Config) { c.Key = key }), p))
	awaitMembers(t, p, 2)
	testutil.Equal(t, []string{p.Members()[0].Name, p.Members()[1].Name}, []string{"a", "b"})
}

// `berth join-token` reads the statistic, and httpapi accepts only coordinates of this size.
func TestLibrary_StatsAndCoordinates(t *testing.T) {
	p := runPool(t, "a", func(c *Config) { c.Key = NewKey() })
	testutil.Equal(t, p.Stats()["encrypted"], "true")
	testutil.Equal(t, len(p.Coordinate().Vec), 8)
}

// The telemetry options block serf.events.NAME by this prefix, since clients choose the names.
func TestLibrary_EventMetricNames(t *testing.T) {
	sink := metrics.NewInmemSink(time.Hour, 2*time.Hour)
	_, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true}, sink)
	testutil.NoError(t, err)
	defer metrics.NewGlobal(&metrics.Config{}, new(metrics.BlackholeSink))
	testutil.NoError(t, runPool(t, "a").UserEvent("deploy", nil))
	var names []string
	for _, interval := range sink.Data() {
		interval.RLock()
		for name := range interval.Counters {
			names = append(names, name)
		}
		interval.RUnlock()
	}
	if !slices.Contains(names, "serf.events.deploy") || !slices.Contains(names, "serf.events") {
		t.Errorf("the counters are %v", names)
	}
}
