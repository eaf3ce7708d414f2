//go:build fault && amd64

package fault

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

const (
	testLockDelay = 3 * time.Second
	aDay          = 24 * time.Hour
)

func skewOrSkip(t *testing.T, h *host, by time.Duration) {
	t.Helper()
	if err := h.JumpClock(by); err != nil {
		t.Skipf("no clock can be changed here: %v", err)
	}
}

// putFor repeats a PUT until it succeeds, and decodes the response.
func (c *Cluster) putFor(h *host, path, body string, into any) {
	c.t.Helper()
	c.eventually(patience(10*time.Second), func() error {
		b, _, err := h.do(c.t.Context(), "PUT", path, body)
		if err != nil {
			return err
		}
		return json.Unmarshal(b, into)
	})
}

// lockedBy returns a new session of h that holds key. checks is a JSON list.
func (c *Cluster) lockedBy(h *host, key, checks string) string {
	c.t.Helper()
	var s struct{ ID string }
	c.putFor(h, "/v1/session/create", fmt.Sprintf(`{"LockDelay":"%v","NodeChecks":%s}`, testLockDelay, checks), &s)
	var ok bool
	c.putFor(h, "/v1/kv/"+key+"?acquire="+s.ID, "", &ok)
	testutil.Equal(c.t, ok, true)
	return s.ID
}

// awaitLockDelay checks that key can be locked again, but not before a lock delay that began after ended is over.
func (c *Cluster) awaitLockDelay(h *host, key string, ended time.Time) {
	c.t.Helper()
	var s struct{ ID string }
	c.putFor(h, "/v1/session/create", `{"NodeChecks":[]}`, &s)
	c.eventually(patience(testLockDelay+5*time.Second), func() error {
		var ok bool
		if c.putFor(h, "/v1/kv/"+key+"?acquire="+s.ID, "", &ok); !ok {
			return fmt.Errorf("%s is still locked after %v", key, time.Since(ended))
		}
		return nil
	})
	if took := time.Since(ended); took < testLockDelay {
		c.t.Errorf("%s was free after %v, want %v", key, took, testLockDelay)
	}
}

func TestPromise_LeaderTime_ClientsClockDoesNotCount(t *testing.T) {
	for _, tc := range []struct {
		name, release string
		off           time.Duration
	}{
		{"behind", "", -120 * time.Second},
		{"ahead", "", aDay},
		{"older release ahead", testrelease.Second, aDay},
	} {
		t.Run(tc.name, func(t *testing.T) {
			beside(t)
			c := newCluster(t, options{servers: 1, clients: 1, configure: func(h *host) {
				if !h.server && tc.release != "" {
					h.binary = testrelease.Binary(t, tc.release)
				}
			}})
			client, server := c.clients[0], c.servers[0]
			skewOrSkip(t, client, tc.off)
			check := `{"Name":"app","TTL":"10m","Status":"passing"}`
			testutil.NoError(t, client.put("/v1/agent/check/register", check))
			c.lockedBy(client, "lock", `["app"]`)
			ended := time.Now()
			testutil.NoError(t, client.put("/v1/agent/check/fail/app", ""))
			c.awaitLockDelay(server, "lock", ended)
			if tc.release != "" {
				return // it has no maintenance with an end
			}

			testutil.NoError(t, client.put("/v1/agent/maintenance?enable=true&for=30m", ""))
			c.eventually(patience(5*time.Second), func() error {
				b, err := server.get("/v1/catalog/changes")
				if err == nil && !strings.Contains(string(b), "for 30m") {
					err = fmt.Errorf("the history has no maintenance for 30m: %s", b)
				}
				return err
			})
		})
	}
}

func TestPromise_LeaderTime_LockDelayOutlastsAnElection(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3})
	for _, off := range []time.Duration{aDay, -aDay} {
		old, key := c.waitLeader("dc1", patience(10*time.Second)), fmt.Sprint("lock", off)
		skewOrSkip(t, old, off)
		session := c.lockedBy(old, key, "[]")
		ended := time.Now()
		testutil.NoError(t, old.put("/v1/session/destroy/"+session, ""))
		c.eventually(patience(10*time.Second), func() error {
			if lead, err := c.leader("dc1"); err != nil || lead != old {
				return err
			}
			_, _, err := old.do(t.Context(), "POST", "/v1/operator/raft/transfer-leader", "")
			return fmt.Errorf("%s still leads: %v", old.name, err)
		})
		c.awaitLockDelay(old, key, ended)
		skewOrSkip(t, old, 0)
	}
}

func TestPromise_LeaderTime_DecidesWhenTokensExpire(t *testing.T) {
	beside(t)
	const management = "8d7c2f0e-5b1a-4c3d-9e6f-0a1b2c3d4e5f"
	c := newCluster(t, options{servers: 3, clients: 1, key: testKey, configure: func(h *host) {
		h.token = management
		h.set(map[string]any{"acl": map[string]any{
			"enabled": true, "default_policy": "deny", "tokens": map[string]any{"initial_management": management},
		}})
	}})
	for _, h := range []*host{c.clients[0], c.follower()} {
		skewOrSkip(t, h, aDay)
		var token struct{ SecretID string }
		c.putFor(h, "/v1/acl/token", `{"ExpirationTTL":"1h","Policies":[{"Name":"global-management"}]}`, &token)
		h.token = token.SecretID
		c.eventually(patience(5*time.Second), func() error { _, err := h.get("/v1/agent/self"); return err })
		h.token = management
	}
}
