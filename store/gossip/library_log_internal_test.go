package gossip

// These tests cover what a pool logs and does for each event. Package gossiplog tests the wording of the libraries.

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/internal/gossiplog"
)

// poolLog is the log of a pool, with its debug lines.
type poolLog struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (l *poolLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *poolLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *poolLog) attach(c *Config) {
	c.Logger = slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func (l *poolLog) await(t *testing.T, pattern string) {
	t.Helper()
	line := regexp.MustCompile(pattern)
	testutil.Eventually(t, 10*time.Second, 5*time.Millisecond, func() error {
		if !line.MatchString(l.String()) {
			return fmt.Errorf("no line matches %q:\n%s", pattern, l)
		}
		return nil
	})
}

func joinPool(t *testing.T, p, other *Pool) error {
	_, err := p.Join(t.Context(), []string{other.Address()})
	return err
}

func TestLibraryLog_KeyMismatches(t *testing.T) {
	const differs, onlyPeer, onlyOwn = "encrypt key differs", "this agent has none", "peer has no encrypt key"
	for _, c := range []struct{ ownKey, peerKey, logged, returned string }{
		{NewKey(), NewKey(), differs, differs},
		{"", NewKey(), onlyPeer, onlyOwn},
		{NewKey(), "", onlyOwn, onlyPeer},
	} {
		var log poolLog
		own := runPool(t, "own", log.attach, func(cfg *Config) { cfg.Key = c.ownKey })
		peer := runPool(t, "peer", func(cfg *Config) { cfg.Key = c.peerKey })
		if err := joinPool(t, peer, own); err == nil || !strings.Contains(err.Error(), c.returned) {
			t.Errorf("the join returns %v, want %q", err, c.returned)
		}
		log.await(t, "level=WARN .*"+c.logged)
	}
}

// The libraries repeat the errors of merge, which has logged them already.
func TestLibraryLog_RepeatedRefusals(t *testing.T) {
	var log poolLog
	p := runPool(t, "a", log.attach)
	_ = joinPool(t, runPool(t, "b", func(c *Config) { c.Tags = map[string]string{"dc": "other"} }), p)
	log.await(t, "level=DEBUG .*Failed push/pull merge: member ")
	log.await(t, `level=INFO msg="serf: `) // Both libraries write to the pool's log.
	consul, _ := runConsul(t)
	_, err := consul.Join([]string{p.Address()}, true)
	testutil.NoError(t, err)
	log.await(t, `level=DEBUG msg="memberlist: .*is a Consul agent`)
}

func TestLineWriter_LowersHarmlessWarnings(t *testing.T) {
	for e, want := range map[gossiplog.Event]slog.Level{
		{Kind: gossiplog.ShutdownWithoutLeave}: slog.LevelDebug,
		{Kind: gossiplog.AddressConflict}:      slog.LevelDebug,
		{Kind: gossiplog.RefutedAlive}:         slog.LevelDebug,
		{Kind: gossiplog.RefutedFailure}:       slog.LevelInfo,
		{Text: errFormerName.Error()}:          slog.LevelDebug,
	} {
		w := lineWriter{remarks: newRemarks()}
		e.Level = slog.LevelWarn
		for range 2 { // The level of any other warning changes when it is repeated.
			if got := w.level(e); got != want {
				t.Errorf("%+v has level %s, want %s", e, got, want)
			}
		}
	}
}

func TestRemarks_PassOnKeyChangesAndSuspectsWithoutUDP(t *testing.T) {
	r := newRemarks()
	r.note(gossiplog.Event{Kind: gossiplog.UDPProbeFailed, Detail: "host 2"})
	r.note(gossiplog.Event{Kind: gossiplog.MemberSuspected, Detail: "host 1"})
	r.note(gossiplog.Event{Kind: gossiplog.MemberSuspected, Detail: "host 2"})
	close(r.suspects)
	testutil.Equal(t, <-r.suspects, "host 2")
	testutil.Equal(t, len(r.keyChanges), 0)
	r.note(gossiplog.Event{Kind: gossiplog.KeyChangeRequested})
	testutil.Equal(t, len(r.keyChanges), 1)
}
