package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

const (
	rootSecret = "7d1c5e0a-41f3-4b6e-9a52-0c8f3d2b6e71"
	rootConfig = "{encrypt: YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE=, primary_datacenter: dc1, " +
		"acl: {enabled: true, default_policy: deny, root_cli: true, tokens: {initial_management: " + rootSecret + "}}}"
)

// rootHost is an agent with default deny, on which root needs no token.
type rootHost struct {
	*liveAgent
	dir string
}

func startRootHost(t *testing.T, args ...string) rootHost {
	t.Helper()
	dir, err := os.MkdirTemp("", "root") // a socket's path must be short
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return rootHost{startLiveWith(t, rootSecret, append(args, "-data-dir", dir, "-config", rootConfig)...), dir}
}

// root runs a command as root until it has this status and prints text.
func (h rootHost) root(command string, status int, text string) (out string) {
	h.t.Helper()
	testutil.Eventually(h.t, 20*time.Second, 50*time.Millisecond, func() error {
		if _, err := os.Stat(h.dir + "/cli.sock"); err != nil {
			return err
		}
		r := berthCommand(h.t, []string{"BERTH_DATA_DIR=" + h.dir}, "", strings.Fields(command)...)
		if out = r.stdout + r.stderr; r.status != status || !strings.Contains(out, text) {
			return fmt.Errorf("berth %s: %+v; want %d, %q", command, r, status, text)
		}
		return nil
	})
	return out
}

func TestRoot_OnEveryHostOfAFederation(t *testing.T) {
	t.Parallel()
	s1 := startRootHost(t, "-server", "-bootstrap")
	s2 := startRootHost(t, "-server", "-bootstrap", "-datacenter", "dc2", "-retry-join-wan", s1.ip()+":18302")
	c1 := startRootHost(t, "-node", "c", "-retry-join", s1.ip()+":18301")
	c2 := startRootHost(t, "-node", "c", "-datacenter", "dc2", "-retry-join", s2.ip()+":18301")
	for _, h := range []rootHost{s1, s2, c1, c2} {
		h.want("services", "register", "-name", "web", "-port", "80")
		h.root("catalog nodes -datacenter dc1", 0, s1.ip())
		h.root("operator raft list-peers -datacenter dc2", 0, s2.ip())
		h.root("doctor", 0, "No problems")
		for _, command := range []string{"lookups", "lookups web", "instances", "explain web"} {
			if out := h.root(command, 0, ""); strings.Contains(out, "token") {
				t.Errorf("%s on %s: %s", command, h.ip(), out)
			}
		}
	}
	s2.root("acl token create -description shop", 0, "shop")
	for _, h := range []rootHost{c1, c2} {
		h.root("drain -node c web", 0, "")
		h.root("drain -yes -node n1 web", 1, "run it on a server")
		h.root("kv get a", 1, "run it on a server")
	}
	c2.root("drain -yes -datacenter dc1 -node c web", 1, "lacks permission")

	c1.root("leave", 0, "")
	testutil.Eventually(t, 20*time.Second, 50*time.Millisecond, func() error {
		all := s1.want("acl", "token", "list") + s1.want("acl", "policy", "list")
		if strings.Count(all, "Commands of root on c") != 1 || !strings.Contains(all, "on c of dc2") {
			return fmt.Errorf("after the leave: %s", all)
		}
		return nil
	})
}
