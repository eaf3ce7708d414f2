//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"berth/internal/client"
	"berth/test/bench/internal/benchkit"
)

const (
	nodeName        = "bench"
	managementToken = "b0000000-0000-4000-8000-000000000001"
	appToken        = "b0000000-0000-4000-8000-000000000002"

	// appRules name prefixes, so the agent must authorize each entry by itself.
	appRules = `
service_prefix "app-" { policy = "write" }
node_prefix "host-"   { policy = "write" }
node "bench"          { policy = "read" }
session "bench"       { policy = "write" }
key_prefix "app/"     { policy = "write" }`
)

// agent is a running single server.
type agent struct {
	binary, dir       string
	httpAddr, dnsAddr string
	port              int // the first of five
	process           *os.Process
	app, admin        *client.Client // with appToken and managementToken, if ACLs are on

	commands cost     // of the commands that the present job has run
	sessions []string // IDs, for later jobs of the scenario
}

// startAgent returns when the agent leads and knows its tokens.
func startAgent(ctx context.Context, binary string, port int, acls bool) (*agent, error) {
	dir, err := os.MkdirTemp("", "berth-growth-")
	if err != nil {
		return nil, err
	}
	a := &agent{
		binary: binary, dir: dir, port: port,
		httpAddr: fmt.Sprint("127.0.0.1:", port), dnsAddr: fmt.Sprint("127.0.0.1:", port+4),
	}
	a.app, a.admin = benchkit.Client(a.httpAddr), benchkit.Client(a.httpAddr)
	if acls {
		a.app.Token, a.admin.Token = appToken, managementToken
	}
	if err = a.start(acls); err == nil {
		err = a.awaitReady(ctx, acls)
	}
	if err != nil {
		defer a.stop()
		return nil, fmt.Errorf("%w\n%s", err, a.log())
	}
	return a, nil
}

func (a *agent) hostsFile() string { return filepath.Join(a.dir, "hosts") }

func (a *agent) configDir() string { return filepath.Join(a.dir, "config") }
func (a *agent) logFile() string   { return filepath.Join(a.dir, "log") }

// log returns the agent's errors. Some scenarios cause them on purpose, so only a failure prints them.
func (a *agent) log() []byte {
	text, _ := os.ReadFile(a.logFile()) // there is none before the start
	return text
}

func (a *agent) start(acls bool) error {
	log, err := os.Create(a.logFile())
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	if err := os.MkdirAll(a.configDir(), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(a.hostsFile(), nil, 0o600); err != nil {
		return err
	}
	cmd := exec.Command(a.binary, "agent", "-server", "-bootstrap-expect=1", "-node="+nodeName,
		"-bind=127.0.0.1", "-data-dir="+filepath.Join(a.dir, "data"), "-log-level=error",
		fmt.Sprintf("-config=ports: {http: %d, server: %d, serf_lan: %d, serf_wan: %d, dns: %d}",
			a.port, a.port+1, a.port+2, a.port+3, a.port+4),
		fmt.Sprintf(`-config=dns_config: {resolv_conf: "", local_zones: [lan], static: {hosts_files: [%q]}}`,
			a.hostsFile()),
		"-config=registrator: {enabled: false}", "-config=enable_debug: true", "-config-dir="+a.configDir())
	if acls {
		cmd.Args = append(cmd.Args, fmt.Sprintf(
			"-config=acl: {enabled: true, default_policy: deny, tokens: {initial_management: %s, dns: %s}}",
			managementToken, appToken))
	}
	cmd.Env, cmd.Stderr = []string{}, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err = cmd.Start()
	a.process = cmd.Process
	return err
}

func (a *agent) awaitReady(ctx context.Context, acls bool) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	err := benchkit.Poll(ctx, 10*time.Millisecond, func() error {
		var checks []any
		if err := a.admin.Get(ctx, "/v1/health/node/"+nodeName, nil, &checks); err != nil || len(checks) > 0 {
			return err
		}
		return errors.New("the leader has not registered its node")
	})
	if err != nil || !acls {
		return err
	}
	if err := a.admin.Put(ctx, "/v1/acl/policy", nil, object{"Name": "app", "Rules": appRules}, nil); err != nil {
		return err
	}
	return a.admin.Put(ctx, "/v1/acl/token", nil, object{"SecretID": appToken, "Policies": []object{{"Name": "app"}}}, nil)
}

// stop kills the agent: after a timeout it may be too busy to end by itself.
func (a *agent) stop() {
	a.kill()
	_ = os.RemoveAll(a.dir)
}

// restart is for an agent without ACLs.
func (a *agent) restart(ctx context.Context) error {
	a.kill()
	if err := a.start(false); err != nil {
		return err
	}
	return a.awaitReady(ctx, false)
}

func (a *agent) kill() {
	if a.process != nil {
		_ = a.process.Kill()
		_, _ = a.process.Wait()
	}
}

// command runs a berth command with the application's token, and counts its cost.
func (a *agent) command(ctx context.Context, args ...string) (stdout []byte, err error) {
	// The peak of a child begins at that of its parent.
	debug.FreeOSMemory()
	if err := resetPeak("/proc/self"); err != nil {
		return nil, err
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, a.binary, args...)
	cmd.Env, cmd.Stderr = []string{"BERTH_HTTP_ADDR=" + a.httpAddr, "BERTH_HTTP_TOKEN=" + a.app.Token}, &stderr
	if stdout, err = cmd.Output(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, &stderr)
	}
	state := cmd.ProcessState
	a.commands.cpu += state.UserTime() + state.SystemTime()
	a.commands.peak = max(a.commands.peak, state.SysUsage().(*syscall.Rusage).Maxrss<<10)
	return stdout, nil
}

// resolve sends one query over UDP. A response without records is an error.
func (a *agent) resolve(ctx context.Context, name string, qtype uint16) error {
	response, err := dns.ExchangeContext(ctx, new(dns.Msg).SetQuestion(name, qtype), a.dnsAddr)
	if err == nil && len(response.Answer) == 0 {
		err = fmt.Errorf("%s has no records: %s", name, dns.RcodeToString[response.Rcode])
	}
	return err
}
