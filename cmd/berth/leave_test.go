package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/daemon"
	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/testkit/testutil"
)

const (
	memberKey    = "YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE="
	memberConfig = `encrypt: ` + memberKey + `
primary_datacenter: dc1
rejoin_after_leave: true
acl: {enabled: true, default_policy: deny, root_cli: true}
retry_interval: 100ms
retry_interval_wan: 100ms
performance: {leave_drain_time: 10ms}
autopilot: {server_stabilization_time: 200ms}
gossip_lan: {gossip_interval: 50ms, probe_interval: 500ms, probe_timeout: 300ms}
gossip_wan: {gossip_interval: 50ms, probe_interval: 300ms, probe_timeout: 200ms}
`
)

// memberHost is a host with the settings of `berth init`, whose agent can stop and start again.
type memberHost struct {
	t             *testing.T
	name, ip, dir string
	file          string // its configuration
	args          []string
	exposed       bool // a former server has the key of its authority
	log           lockedBuffer
	cancel        func()
	ended         chan struct{}
}

func newMemberHost(t *testing.T, name string, args ...string) *memberHost {
	t.Helper()
	dir, err := os.MkdirTemp("", "member") // a socket's path must be short
	testutil.NoError(t, err)
	h := &memberHost{t: t, name: name, dir: dir, args: args, file: filepath.Join(t.TempDir(), enroll.ConfigFile)}
	h.ip = fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()>>8%250, os.Getpid()%256, liveAgents.Add(1))
	testutil.NoError(t, os.WriteFile(h.file, []byte(memberConfig), 0o600))
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, enroll.NewClusterFile), nil, 0o600))
	t.Cleanup(func() {
		h.powerOff()
		_ = os.RemoveAll(dir)
		if t.Failed() {
			t.Logf("log of %s:\n%s", name, h.log.String())
		}
	})
	return h
}

func (h *memberHost) start() *memberHost {
	set := flag.NewFlagSet("agent", flag.ContinueOnError)
	sources := options.Sources{Version: version}
	sources.Environ = []string{testutil.NoResolver}
	options.AgentFlags(set, &sources)
	testutil.NoError(h.t, set.Parse(append([]string{
		"-docker", "off", "-node", h.name, "-bind", h.ip, "-client", h.ip, "-http-port", "18500", "-dns-port", "18600",
		"-server-port", "18300", "-serf-lan-port", "18301", "-serf-wan-port", "18302",
		"-data-dir", h.dir, "-config-file", h.file,
	}, h.args...)))
	ctx, cancel := context.WithCancel(context.Background())
	h.cancel, h.ended = cancel, make(chan struct{})
	go func() {
		defer close(h.ended)
		if err := daemon.Run(ctx, sources, &h.log); err != nil {
			h.t.Errorf("agent of %s: %v", h.name, err)
		}
	}()
	return h
}

// powerOff ends the agent without a leave.
func (h *memberHost) powerOff() {
	if h.cancel != nil {
		h.cancel()
		<-h.ended
	}
}

// try runs a command as root.
func (h *memberHost) try(command string, status int, texts ...string) (out string, err error) {
	environ := []string{"BERTH_HTTP_ADDR=unix://" + filepath.Join(h.dir, enroll.CLISocket)}
	r := berthCommand(h.t, environ, "", strings.Fields(command)...)
	out = strings.Join(strings.Fields(r.stdout+r.stderr), " ")
	for _, text := range append(texts, "") {
		if absent, not := strings.CutPrefix(text, "!"); r.status != status || strings.Contains(out, absent) == not {
			return out, fmt.Errorf("berth %s on %s: %d, %q; want %d, %q", command, h.name, r.status, out, status, text)
		}
	}
	return out, nil
}

// now wants the status and the texts at the first attempt. A text after "!" must be missing.
func (h *memberHost) now(command string, status int, texts ...string) string {
	h.t.Helper()
	out, err := h.try(command, status, texts...)
	testutil.NoError(h.t, err)
	return out
}

func (h *memberHost) soon(command string, status int, texts ...string) {
	h.t.Helper()
	testutil.Eventually(h.t, 40*time.Second, 50*time.Millisecond, func() error {
		_, err := h.try(command, status, texts...)
		return err
	})
}

func (h *memberHost) lookup(name string) error {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, h.ip+":18600")
	}}
	_, err := resolver.LookupIP(h.t.Context(), "ip4", name)
	return err
}

func (h *memberHost) leaveAndStart() {
	h.t.Helper()
	h.now("leave", 0)
	<-h.ended
	h.start()
}

func TestLeave_StaysOutUntilToldToJoin(t *testing.T) {
	t.Parallel()
	for role, args := range map[string][]string{"client": nil, "server": {"-server", "-bootstrap-expect", "0"}} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			upstream := startLive(t, "-domain", "example.net", "-dns-port", "18600")
			upstream.addExternal("web", "192.0.2.1")
			a := newMemberHost(t, "a", "-server", "-bootstrap").start()
			b := newMemberHost(t, "b", append(args, "-retry-join", a.ip, "-recursor", upstream.ip()+":18600")...).start()
			b.soon("catalog nodes", 0, b.ip)
			b.leaveAndStart()
			b.soon("health", 1, "has left its cluster", "berth join ADDRESS", "!leader")
			b.now("doctor", hasProblems, "b is out of its cluster", "berth join ADDRESS", "!leader", "!token lacks")
			b.now("status", 0, "In no cluster", "has left", "berth join ADDRESS", "!(this host", "!alive", "!host install")
			b.now("catalog nodes -stale", 1, "has left its cluster")
			testutil.NoError(t, b.lookup("web.service.example.net."))
			if err, ok := errors.AsType[*net.DNSError](b.lookup("a.node.consul.")); !ok || err.IsNotFound {
				t.Errorf("a name of the old catalog: %v, want SERVFAIL", err)
			}
			a.now("join "+b.ip, 1)
			b.now("join "+a.ip+":18309", 1, "stays out")
			a.now("members -status left", 0, b.ip)

			b.now("join "+a.ip, 0, "Successfully joined")
			b.soon("catalog nodes", 0, b.ip)
			b.soon("health", 0)
			if role == "server" {
				leaveWithoutQuorum(a, b)
			}
		})
	}
}

// leaveWithoutQuorum wants the server that stays to lead, with the vote of the one that is out.
func leaveWithoutQuorum(stays, goes *memberHost) {
	goes.soon("operator raft list-peers -stale", 0, goes.ip+":", "!false")
	stays.powerOff()
	goes.now("leave", 1, "still has its vote", "berth remove "+goes.name)
	<-goes.ended
	goes.start()
	stays.start().soon("operator raft transfer-leader", 0)
	stays.soon("kv put a b", 0)
	stays.soon("remove -yes "+goes.name, 0)
	goes.powerOff()
	stays.soon("kv put a c", 0)
}

func TestLeave_WithoutAMark(t *testing.T) {
	t.Parallel()
	only := newMemberHost(t, "a", "-server", "-bootstrap").start()
	byHand := newMemberHost(t, "b", "-retry-join", only.ip)
	file := filepath.Join(t.TempDir(), "berth.yaml")
	testutil.NoError(t, os.Rename(byHand.file, file))
	byHand.file = file
	byHand.start().soon("catalog nodes", 0, byHand.ip)
	for _, h := range []*memberHost{byHand, only} {
		h.leaveAndStart()
		h.soon("health", 0)
		if _, err := os.Stat(datadir.Left.In(h.dir).Path); err == nil {
			t.Errorf("%s has the mark", h.name)
		}
	}
}
