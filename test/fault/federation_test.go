//go:build fault

package fault

import (
	"errors"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// The only server of the primary datacenter is wiped, and starts an empty cluster at the same address.
func TestFederation_AnEmptyNamesakeIsNotThePrimary(t *testing.T) {
	t.Parallel()
	// 0.2.0 does not check for which cluster a request is meant.
	for name, release := range map[string]string{"this version": "", "0.2.0": testrelease.Third} {
		t.Run("dc1 runs "+name, func(t *testing.T) {
			beside(t)
			replacePrimary(t, release)
		})
	}
}

func replacePrimary(t *testing.T, release string) {
	const root, app = "00000000-0000-4000-8000-00000000aaaa", "00000000-0000-4000-8000-00000000bbbb"
	c := newCluster(t, options{servers: 1, datacenters: 2, key: testKey, stopped: true, configure: func(h *host) {
		h.token, h.env = root, []string{"BERTH_HTTP_TOKEN=" + root}
		h.set(map[string]any{"primary_datacenter": "dc1", "retry_join_wan": []string{"s1.dc1.fault", "s1.dc2.fault"},
			"acl": map[string]any{"enabled": true, "default_policy": "deny", "tokens": map[string]any{"initial_management": root}}})
	}})
	primary, secondary := c.hosts[0], c.hosts[1]
	if release != "" {
		primary.binary = testrelease.Binary(t, release)
	}
	primary.Start()
	secondary.Start()
	replicated := func(accessor string) error {
		_, err := secondary.get("/v1/acl/token/" + accessor + "?stale")
		return err
	}
	create := func(accessor string) {
		c.eventually(patience(20*time.Second), func() error { return primary.put("/v1/acl/token", `{"AccessorID":"`+accessor+`"}`) })
	}
	create(app)
	c.write(primary, "colour")
	c.eventually(patience(30*time.Second), func() error { return replicated(app) })
	backup := filepath.Join(primary.dir, "backup")
	c.says(primary, "snapshot save "+backup, true)

	primary.Kill()
	testutil.NoError(t, primary.WipeData())
	primary.Start()
	testutil.Eventually(t, patience(60*time.Second), 300*time.Millisecond, func() error {
		if err := replicated(app); err != nil {
			t.Fatalf("dc2 has lost a replicated token: %v", err)
		}
		if out, _ := secondary.berth("doctor"); !containsAll(out, "berth operator federation accept dc1") {
			return errors.New("doctor does not name the command: " + out)
		}
		return nil
	})
	_, err := secondary.get("/v1/kv/colour?dc=dc1")
	if status := new(statusError); !errors.As(err, &status) || status.code == http.StatusNotFound {
		t.Errorf("a request has reached the empty cluster: %v", err)
	}

	// It is lost once more, and accepted before gossip can have noticed.
	primary.Kill()
	testutil.NoError(t, primary.WipeData())
	primary.set(map[string]any{"retry_join_wan": []string{}})
	primary.Start()
	c.says(primary, "snapshot restore "+backup, true)
	c.says(secondary, "operator federation accept dc3", false, "no living cluster")
	c.says(secondary, "operator federation accept dc1", true, "is now cluster")
	const later = "00000000-0000-4000-8000-00000000cccc"
	create(later)
	secondary.Restart() // the new pin is stored
	c.eventually(patience(30*time.Second), func() error { return errors.Join(replicated(later), replicated(app)) })
	c.eventually(patience(10*time.Second), func() error { _, err := secondary.get("/v1/kv/colour?dc=dc1"); return err })
}
