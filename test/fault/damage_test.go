//go:build fault

package fault

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// flipBits flips one bit in each of n places of files below a host's data directory; the places are where
// something is written.
func (h *host) flipBits(t testing.TB, rnd *rand.Rand, n int, pattern string) (where []string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(h.dataDir(), pattern))
	testutil.NoError(t, err)
	for range n {
		name := names[rnd.IntN(len(names))]
		b, err := os.ReadFile(name)
		testutil.NoError(t, err)
		used := len(strings.TrimRight(string(b), "\x00"))
		if used == 0 {
			continue
		}
		at := rnd.IntN(used)
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		testutil.NoError(t, err)
		_, err = f.WriteAt([]byte{b[at] ^ 1<<rnd.IntN(8)}, int64(at))
		testutil.NoError(t, err)
		testutil.NoError(t, f.Close())
		where = append(where, fmt.Sprintf("%s:%d", filepath.Base(name), at))
	}
	return where
}

// flipText flips a bit of a text in the files.
func (h *host) flipText(pattern, text string) {
	h.t.Helper()
	names, err := filepath.Glob(filepath.Join(h.dataDir(), pattern))
	testutil.NoError(h.t, err)
	for _, name := range names {
		b, err := os.ReadFile(name)
		testutil.NoError(h.t, err)
		if at := bytes.Index(b, []byte(text)); at >= 0 {
			b[at] ^= 1
			testutil.NoError(h.t, os.WriteFile(name, b, 0o600))
			return
		}
	}
	h.t.Fatalf("%q is in no file", text)
}

// The log of a stopped server is damaged. That server starts first, and still the others lose nothing: they
// send it everything again. The same with two servers.
func TestDamage_OneServerOfThree_NothingIsLost(t *testing.T) {
	beside(t)
	rnd := testutil.Rand(t)
	for _, servers := range []int{3, 2} {
		c := newCluster(t, options{servers: servers})
		c.waitVoters(servers, patience(20*time.Second))
		for round := range rounds(3) {
			key := fmt.Sprintf("round/%d/%%d", round)
			for n := range 40 {
				c.write(c.servers[n%servers], fmt.Sprintf(key, n))
			}
			bad := c.waitLeader("dc1", patience(10*time.Second))
			for _, h := range c.servers {
				h.Kill()
			}
			// A random flip may hit padding, or the checksum of a write whose entries have their own. That corrupts no entry.
			bad.flipText("raft/wal/0*.wal", fmt.Sprintf(key, rnd.IntN(40)))
			where := bad.flipBits(t, rnd, 2, "raft/wal/0*.wal")
			reported := len(bad.linesWith("were set aside"))
			t.Logf("%d servers: damaged %s, which led, at %v", servers, bad.name, where)
			bad.Start()
			for _, h := range c.servers {
				if h != bad {
					h.Start()
				}
			}
			c.waitVoters(servers, patience(30*time.Second))
			for r := range round + 1 {
				for n := range 40 {
					c.has(bad, fmt.Sprintf("round/%d/%d", r, n))
				}
			}
			c.agree(patience(10 * time.Second))
			if len(bad.linesWith("were set aside")) == reported {
				t.Errorf("%s says nothing of the damage at %v", bad.name, where)
			}
		}
	}
}

// Of two servers, one had begun a write alone when it ended. The other one has all that was confirmed, and leads.
func TestDamage_OneServerOfTwo_WithAWriteOfItsOwn(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 2})
	c.waitVoters(2, patience(20*time.Second))
	bad := c.waitLeader("dc1", patience(10*time.Second))
	good := c.servers[1-slices.Index(c.servers, bad)]
	c.write(bad, "confirmed")
	good.Kill()
	if _, _, err := bad.do(t.Context(), http.MethodPut, "/v1/kv/unconfirmed", "x"); err == nil {
		t.Fatal("a write was confirmed by one of two servers")
	}
	bad.Kill()
	bad.flipText("raft/wal/0*.wal", "confirmed")
	bad.Start()
	good.Start()
	c.write(good, "after")
	c.waitVoters(2, patience(30*time.Second))
	c.has(bad, "confirmed")
	c.agree(patience(10 * time.Second))
}

// When the logs of all servers are damaged, there is no leader and nothing is deleted. With peers.json an operator
// goes on with the data that one server had set aside, never with an empty server.
func TestDamage_AllServers(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3})
	c.waitVoters(3, patience(20*time.Second))
	for n := range 9 {
		c.write(c.servers[0], fmt.Sprintf("key/%d", n))
	}
	c.agree(patience(10 * time.Second))
	for _, h := range c.servers {
		h.Kill()
		h.flipText("raft/wal/0*.wal", "key/7")
	}
	h := c.servers[0]
	for _, s := range c.servers {
		s.Start()
	}
	quietFor(t, 3*time.Second, c.servers, "leadership gained")
	c.eventually(patience(10*time.Second), func() error { return h.logged("were set aside") })
	for _, s := range c.servers {
		s.Kill()
	}
	raft := filepath.Join(h.dataDir(), "raft")
	id, err := os.ReadFile(filepath.Join(h.dataDir(), "node-id"))
	testutil.NoError(t, err)
	peers := fmt.Sprintf(`[{"id": %q, "address": "%s:8300"}]`, strings.TrimSpace(string(id)), h.ip)
	testutil.NoError(t, os.WriteFile(filepath.Join(raft, "peers.json"), []byte(peers), 0o600))
	refused := func(want ...string) {
		t.Helper()
		before := len(h.log())
		testutil.NoError(t, h.start())
		c.eventually(patience(10*time.Second), func() error {
			if h.running() {
				return errors.New("it runs")
			}
			return nil
		})
		if said := h.log()[before:]; !containsAll(said, want...) {
			t.Errorf("it does not say %q: %s", want, cutText(said))
		}
	}
	kept, _ := filepath.Glob(filepath.Join(raft, "damaged-*"))
	if len(kept) != 1 {
		t.Fatalf("set aside: %v", kept)
	}
	refused("peers.json", kept[0])
	for _, name := range []string{"wal", "snapshots", "record"} {
		testutil.NoError(t, os.RemoveAll(filepath.Join(raft, name)))
		testutil.NoError(t, os.Rename(filepath.Join(kept[0], name), filepath.Join(raft, name)))
	}
	refused("is damaged", "accept-loss")
	testutil.NoError(t, os.WriteFile(filepath.Join(raft, "accept-loss"), nil, 0o600))
	h.Start()
	c.write(h, "after")
	c.has(h, "key/6")
}

// A server that is alone starts with all it had, or not at all; then it names the file and what to do.
func TestDamage_LoneServer_HasAllOrSaysWhatIsDamaged(t *testing.T) {
	beside(t)
	rnd := testutil.Rand(t)
	c := newCluster(t, options{servers: 1})
	h := c.servers[0]
	const keys = 60
	for n := range keys {
		c.write(h, fmt.Sprintf("key/%d", n))
	}
	h.Kill()
	testutil.NoError(t, os.Remove(filepath.Join(h.dataDir(), "admin.sock"))) // CopyFS knows no sockets
	whole := filepath.Join(h.dir, "whole")
	testutil.NoError(t, os.CopyFS(whole, os.DirFS(h.dataDir())))
	refused := 0
	for range rounds(15) {
		testutil.NoError(t, h.WipeData())
		testutil.NoError(t, os.CopyFS(h.dataDir(), os.DirFS(whole)))
		where := h.flipBits(t, rnd, 1, "raft/*/*.wal")
		before := len(h.log())
		testutil.NoError(t, h.start())
		c.eventually(patience(15*time.Second), func() error {
			if !h.running() {
				return nil
			}
			all, err := h.kvTree("key/")
			if err != nil || len(all) != keys {
				return fmt.Errorf("damaged at %v: %d of %d keys are there: %v", where, len(all), keys, err)
			}
			return nil
		})
		if !h.running() {
			refused++
			said := h.log()[before:]
			if !containsAll(said, "is damaged", h.dataDir(), "put back a copy") || strings.Contains(said, "goroutine ") {
				t.Errorf("damaged at %v: it does not say what to do: %s", where, cutText(said))
			}
			continue
		}
		h.Kill()
	}
	t.Logf("%d starts were refused by name, the others lost nothing", refused)
}

// A leader that is killed while it restores a backup does not go on with a state that the others do not have.
func TestDamage_LeaderKilledWhileItRestores(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3})
	c.waitVoters(3, patience(20*time.Second))
	for n := range 20 {
		c.write(c.servers[0], fmt.Sprintf("saved/%d", n))
	}
	backup := filepath.Join(c.servers[0].dir, "backup")
	if out, err := c.servers[0].berth("snapshot", "save", backup); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for round := range 5 {
		lead := c.waitLeader("dc1", patience(10*time.Second))
		others := slices.DeleteFunc(slices.Clone(c.servers), func(h *host) bool { return h == lead })
		c.write(others[0], "later")
		snapshots := func() []string {
			all, _ := filepath.Glob(filepath.Join(lead.dataDir(), "raft", "snapshots", "*[0-9]")) // the finished ones
			return all
		}
		before := snapshots()
		done := make(chan error, 1)
		go func() { _, err := lead.berth("snapshot", "restore", backup); done <- err }()
		testutil.Eventually(t, patience(5*time.Second), time.Millisecond, func() error {
			if slices.Equal(snapshots(), before) {
				return errors.New("the restore has not begun")
			}
			return nil
		})
		lead.Kill()
		restored := <-done == nil
		c.write(others[0], "after")
		lead.Start()
		c.waitVoters(3, patience(40*time.Second))
		state := c.agree(patience(20 * time.Second))
		t.Logf("round %d: restore confirmed: %v, filled again: %v, keys: %d", round, restored, lead.logged("cut short") == nil, strings.Count(state["/v1/kv/?recurse&stale"], "Key"))
	}
}

// A server returns with its node ID but without its data. Its vote must not make a server leader that lacks writes
// which were confirmed before.
func TestDamage_WipedServerWithItsOldID(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3, configure: func(h *host) {
		h.set(map[string]any{"node_id": fmt.Sprintf("00000000-0000-0000-0000-0000000000%02x", h.name[1])})
	}})
	c.waitVoters(3, patience(20*time.Second))
	lead := c.waitLeader("dc1", patience(10*time.Second))
	others := slices.DeleteFunc(slices.Clone(c.servers), func(h *host) bool { return h == lead })
	wiped, behind := others[0], others[1]
	behind.Kill()
	c.write(lead, "confirmed") // by two of three
	lead.Kill()
	wiped.Kill()
	testutil.NoError(t, wiped.WipeData())
	wiped.Start()
	behind.Start()
	c.eventually(patience(20*time.Second), func() error { return wiped.memberIs(behind.name, memberAlive) })
	quietFor(t, 5*time.Second, []*host{wiped, behind}, "leadership gained")
	lead.Start()
	c.waitVoters(3, patience(60*time.Second))
	c.has(behind, "confirmed")
	c.has(wiped, "confirmed")
	c.agree(patience(10 * time.Second))
}
