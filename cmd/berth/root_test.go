package main

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/dropin/image"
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
	testutil.Long(t)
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

	c2.root("explain", 0, "only its own containers")
	checkLogins(t, s2, c2)
	checkBookmark(t, s2, c2)
	checkWithoutToken(t, s1)
	checkWithoutToken(t, c1)

	c1.root("leave", 0, "")
	testutil.Eventually(t, 20*time.Second, 50*time.Millisecond, func() error {
		all := s1.want("acl", "token", "list") + s1.want("acl", "policy", "list")
		if strings.Count(all, "Commands of root on c") != 1 || !strings.Contains(all, "on c of dc2") {
			return fmt.Errorf("after the leave: %s", all)
		}
		return nil
	})
}

// signIn does what the page does with the URL of a command, and returns the agent as that browser sees it.
func (h rootHost) signIn(command string) *liveAgent {
	h.t.Helper()
	_, rest, _ := strings.Cut(h.root(command, 0, "ssh -N -L "), "http://"+h.addr+"/ui/#login=")
	code := map[string]string{"Code": strings.Fields(rest)[0]}
	browser := &liveAgent{t: h.t, addr: h.addr}
	var got struct{ Session string }
	testutil.NoError(h.t, browser.client().Put(h.t.Context(), client.PathLogin, nil, code, &got))
	again := browser.client().Put(h.t.Context(), client.PathLogin, nil, code, nil)
	testutil.Equal(h.t, client.HasStatus(again, http.StatusBadRequest), true)
	log := h.log.String()
	testutil.Equal(h.t, strings.Contains(log, code["Code"]) || strings.Contains(log, got.Session), false)
	browser.token = got.Session
	return browser
}

func checkLogins(t *testing.T, server, onClient rootHost) {
	reader := server.signIn("ui")
	server.signIn("ui -write").want("kv", "put", "color", "blue")
	testutil.NoError(t, reader.says("kv get color", 0, "blue"))
	for _, command := range []string{
		"kv put color red", "acl token list", "acl token read -self", "keyring -list",
		"snapshot save " + server.dir + "/s",
	} {
		testutil.NoError(t, reader.says(command, 1, "read-only"))
	}
	testutil.NoError(t, reader.says("ui -write", 1, "ACL not found"))
	testutil.NoError(t, reader.client().Call(t.Context(), http.MethodDelete, client.PathLogin, nil, nil, nil))
	testutil.NoError(t, reader.says("kv get color", 1, "has expired"))
	server.signIn("ui -for 1ms").soonSays("kv get color", 1, "has expired")
	server.root("ui -for 25h", 1, "at most 24h")

	limited := onClient.signIn("ui -write")
	testutil.NoError(t, limited.says("catalog services -datacenter dc1", 0, "web"))
	testutil.NoError(t, limited.says("acl token read -self", 0, "<hidden>"))
	testutil.NoError(t, limited.says("kv get color", 1, "lacks permission"))
	foreign := []byte(`{"Node":"c","SkipNodeUpdate":true,"Check":{"Node":"n1","Name":"x","Status":"critical"}}`)
	if limited.client().Put(t.Context(), "/v1/catalog/register", nil, foreign, nil) == nil {
		t.Error("a client's token has registered a check of another node")
	}
}

func checkWithoutToken(t *testing.T, h rootHost) {
	page, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+h.addr+"/v1/catalog/nodes", nil)
	testutil.NoError(t, err)
	page.Header.Set("X-Berth-UI", "1")
	resp, err := http.DefaultClient.Do(page)
	testutil.NoError(t, err)
	testutil.NoError(t, resp.Body.Close())
	if log := h.log.String(); strings.Contains(log, "accessor=none") {
		t.Errorf("the web UI asks for a login itself, but the log has %s", log)
	}
	nobody := &liveAgent{t: t, addr: h.addr}
	for command, status := range map[string]int{
		"catalog services": 0, "instances": 0, "kv export": 0, "kv put a b": 1, "ui": 1, "doctor": 1,
	} {
		testutil.NoError(t, nobody.says(command, status, "sudo berth acl token create"))
	}
	if log := h.log.String(); strings.Count(log, "accessor=none") != 1 {
		t.Errorf("want one line about empty lists in %s", log)
	}
}

func TestUI_WithoutACLs(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	r := berthCommand(t, append(a.environ(), "SSH_CONNECTION=192.0.2.1 4000 192.0.2.2 2222", "SUDO_USER=ann"), "", "ui")
	testutil.Equal(t, r.stdout, "http://"+a.addr+"/ui/\n")
	testutil.Equal(t, strings.HasSuffix(r.stderr, ":"+a.addr+" -p 2222 ann@192.0.2.2\n"), true)

	var out strings.Builder
	inImage := &cli.Env{Ctx: t.Context(), Vars: a.environ(), Stdout: &out, Stderr: &out, Image: new(image.Image)}
	testutil.Equal(t, runCommand(inImage, []string{"ui"}), 0)
	if got := out.String(); !strings.Contains(got, "HTTP port is published") || strings.Contains(got, "ssh -N") {
		t.Errorf("in an image: %s", got)
	}
}
