package gossiplog

// These tests make the real libraries write each line that the package knows, so an upgrade that rewords one fails here.

import (
	"bytes"
	"encoding/base64"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
)

// A proof provokes a line, and has the event that the line must become. An empty detail is not compared.
type proof struct {
	provoke scenario
	kind    Kind
	level   slog.Level
	detail  string
}

// proofs are listed by the phrase of their pattern.
var proofs = map[string][]proof{
	"no installed keys could decrypt":               {{joinWithKeys(keyA, keyB), KeyDiffers, slog.LevelWarn, ""}},
	"is encrypted and encryption is not configured": {{joinWithKeys(nil, keyB), KeyMissingLocally, slog.LevelWarn, ""}},
	"encryption is configured but remote":           {{joinWithKeys(keyA, nil), KeyMissingAtPeer, slog.LevelWarn, ""}},
	"serf: Received ": {
		{rotateKey, KeyChangeRequested, slog.LevelInfo, "install"},
		{rotateKey, KeyChangeRequested, slog.LevelInfo, "use"},
		{rotateKey, KeyChangeRequested, slog.LevelInfo, "remove"},
	},
	"Was able to connect to ":               {{blockUDP, UDPProbeFailed, slog.LevelWarn, "Host 2"}},
	"memberlist: Suspect ":                  {{losePeer, MemberSuspected, slog.LevelInfo, "Host 2"}},
	"Name conflict for":                     {{joinAs("Host 2"), NameConflict, slog.LevelWarn, ""}},
	"Names must be unique":                  {{joinAs("Host 1"), NameConflict, slog.LevelWarn, ""}},
	"Conflicting address for":               {{joinAs("Host 2"), AddressConflict, slog.LevelWarn, ""}},
	"Failed push/pull merge: ":              {{refuseMerge, MergeFailed, slog.LevelWarn, "not welcome"}},
	"memberlist: Refuting an alive message": {{restartWithOtherTags, RefutedAlive, slog.LevelWarn, ""}},
	"memberlist: Refuting": {
		{returnWhileSuspect, RefutedFailure, slog.LevelWarn, ""},
		{returnWhenFailed, RefutedFailure, slog.LevelWarn, ""},
	},
	"Shutdown without a Leave": {{shutDown, ShutdownWithoutLeave, slog.LevelWarn, ""}},
}

func TestLibraryLog_Patterns(t *testing.T) {
	if len(proofs) != len(patterns) {
		t.Errorf("%d phrases have proofs, but there are %d patterns", len(proofs), len(patterns))
	}
	for _, p := range patterns {
		t.Run(p.phrase, func(t *testing.T) {
			if len(proofs[p.phrase]) == 0 {
				t.Fatal("the pattern has no proof: add a scenario in which the library writes the line")
			}
			for _, want := range proofs[p.phrase] {
				lines := want.provoke.lines(t)
				if !slices.ContainsFunc(lines, func(line string) bool {
					e := Parse(line)
					_, matches := p.match(e.Text)
					detail, _, _ := strings.Cut(e.Detail, " from=")
					return matches && e.Kind == want.kind && e.Level == want.level && (want.detail == "" || detail == want.detail)
				}) {
					t.Errorf("no line has kind %d, level %s and detail %q:\n%s", want.kind, want.level, want.detail, strings.Join(lines, ""))
				}
			}
		})
	}
}

func TestLibraryLog_Levels(t *testing.T) {
	seen := map[string]slog.Level{}
	for _, s := range []scenario{joinAs("Host 2"), failToEncrypt} {
		for _, line := range s.lines(t) {
			tag, text, _ := strings.Cut(strings.TrimSpace(line), " ")
			e := Parse(line)
			testutil.Equal(t, e.Text, text)
			seen[tag] = e.Level
		}
	}
	testutil.Equal(t, seen, levels)
	testutil.Equal(t, seen["[DEBUG]"], slog.LevelDebug)
	testutil.Equal(t, seen["[ERROR]"], slog.LevelWarn)
}

func TestLibraryLog_BadPackets(t *testing.T) {
	const ping, unknown = 0, 200 // These are message types. The decoder has another error for each of the pings.
	packets := [][]byte{{ping, 0xc3}, {ping, 0x81, 0xc3}, {ping, 0x81, 0xca}, {unknown}, {unknown + 1}}
	lines := scenario(func(c *cluster) *node {
		n := c.start("Host 1")
		for _, from := range []string{"127.0.0.9:1", "[::1]:1"} { // The senders differ in more than their digits.
			for _, b := range packets {
				n.packets <- &memberlist.Packet{Buf: b, From: net.UDPAddrFromAddrPort(netip.MustParseAddrPort(from))}
			}
		}
		return n
	}).lines(t)
	topics := map[string]int{}
	for _, line := range lines {
		if e := Parse(line); e.Level == slog.LevelWarn {
			topics[e.Topic()]++
		}
	}
	if !slices.Equal(slices.Sorted(maps.Values(topics)), []int{4, 6}) {
		t.Errorf("want one topic for the pings and one for the unknown types, got %v", topics)
	}
}

var keyA, keyB = bytes.Repeat([]byte{'a'}, 16), bytes.Repeat([]byte{'b'}, 16)

func withKey(key []byte) option { return func(c *serf.Config) { c.MemberlistConfig.SecretKey = key } }

func joinWithKeys(local, peer []byte) scenario {
	return func(c *cluster) *node {
		n := c.start("Host 1", withKey(local))
		if c.start("Host 2", withKey(peer)).join(n) == nil {
			c.t.Error("the join has succeeded")
		}
		return n
	}
}

func rotateKey(c *cluster) *node {
	n := c.start("Host 1", withKey(keyA))
	keys, encode := n.KeyManager(), base64.StdEncoding.EncodeToString
	_, installErr := keys.InstallKey(encode(keyB))
	_, useErr := keys.UseKey(encode(keyB))
	_, removeErr := keys.RemoveKey(encode(keyA))
	testutil.NoError(c.t, errors.Join(installErr, useErr, removeErr))
	return n
}

// failToEncrypt corrupts the keyring, because memberlist uses its second tag for errors only after such internal faults.
func failToEncrypt(c *cluster) *node {
	ring, err := memberlist.NewKeyring(nil, keyA)
	testutil.NoError(c.t, err)
	ring.GetKeys()[0] = []byte("short")
	n := c.start("Host 1", func(cfg *serf.Config) { cfg.MemberlistConfig.Keyring = ring })
	if n.join(c.start("Host 2")) == nil {
		c.t.Error("the join has succeeded")
	}
	return n
}

type tcpOnly struct{ memberlist.Transport }

func (tcpOnly) WriteTo([]byte, string) (time.Time, error) { return time.Now(), nil }

func blockUDP(c *cluster) *node {
	n, _ := c.pair(func(cfg *serf.Config) { cfg.MemberlistConfig.Transport = tcpOnly{cfg.MemberlistConfig.Transport} })
	return n
}

func losePeer(c *cluster) *node {
	n, peer := c.pair()
	c.net.Impair(peer.addr.Addr(), n.addr.Addr(), memnet.Cut)
	time.Sleep(time.Second)
	return n
}

func joinAs(name string) scenario {
	return func(c *cluster) *node {
		n, _ := c.pair()
		testutil.NoError(c.t, c.start(name).join(n))
		return n
	}
}

type refuser struct{}

func (refuser) NotifyMerge([]*memberlist.Node) error { return errors.New("not welcome") }

func refuseMerge(c *cluster) *node {
	n := c.start("Host 1", func(cfg *serf.Config) { cfg.MemberlistConfig.Merge = refuser{} })
	testutil.NoError(c.t, c.start("Host 2").join(n))
	return n
}

func restartWithOtherTags(c *cluster) *node {
	peer, n := c.pair()
	testutil.NoError(c.t, n.Serf.Shutdown())
	c.lastIP = n.addr.Addr().Prev()
	n = c.start("Host 2", func(cfg *serf.Config) { cfg.Tags = map[string]string{"run": "2"} })
	testutil.NoError(c.t, n.join(peer))
	return n
}

func returnWhileSuspect(c *cluster) *node {
	n, peer := c.pair()
	c.net.Impair(peer.addr.Addr(), n.addr.Addr(), memnet.Cut)
	time.Sleep(4 * time.Second)
	c.net.Heal()
	testutil.NoError(c.t, n.join(peer))
	return n
}

// returnWhenFailed heals the link while the peer still gossips the failure.
func returnWhenFailed(c *cluster) *node {
	n, peer := c.pair()
	c.net.Impair(peer.addr.Addr(), n.addr.Addr(), memnet.Cut)
	testutil.Eventually(c.t, time.Minute, 50*time.Millisecond, func() error {
		if peer.Memberlist().NumMembers() > 1 {
			return errors.New("the member has not failed")
		}
		return nil
	})
	c.net.Heal()
	return n
}

func shutDown(c *cluster) *node {
	n := c.start("Host 1")
	testutil.NoError(c.t, n.Serf.Shutdown())
	return n
}
