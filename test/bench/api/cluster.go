//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"berth/test/bench/internal/benchkit"
)

const (
	managementToken = "b0000000-0000-4000-8000-000000000001"
	benchToken      = "b0000000-0000-4000-8000-000000000002"

	// benchRules have names, so that each entry of a response must be checked.
	benchRules = `key_prefix "bench/" { policy = "write" }
		node_prefix "three-" { policy = "write" }
		service "three" { policy = "write" }
		service "agent-bench" { policy = "write" }
		node "agent-3" { policy = "write" }`

	clusterServers = 3
	portsPerAgent  = 4 // HTTP, server, LAN gossip, WAN gossip
	clusterPorts   = (clusterServers + 1) * portsPerAgent
)

// cluster is three servers and a client agent on loopback, with a gossip key and default-deny ACLs.
type cluster struct {
	name, binary, dir string
	firstPort         int
	connections       int         // Consul refuses more than the open file limit allows
	agents            []*exec.Cmd // the client is the last
}

func (c *cluster) isConsul() bool { return c.name == "consul" }

func (c *cluster) port(agent int) int { return c.firstPort + agent*portsPerAgent }

// api returns an agent's HTTP API with the management token.
func (c *cluster) api(agent int) server {
	return server{name: c.name, addr: fmt.Sprintf("127.0.0.1:%d", c.port(agent)),
		pid: c.agents[agent].Process.Pid, token: managementToken}
}

func (c *cluster) config(agent int, key string) ([]byte, error) {
	type object = map[string]any
	name, port := fmt.Sprintf("agent-%d", agent), c.port(agent)
	ports := object{"http": port, "server": port + 1, "serf_lan": port + 2, "serf_wan": port + 3, "dns": -1}
	config := object{
		"node_name": name, "data_dir": filepath.Join(c.dir, name), "ports": ports, "encrypt": key,
		"bind_addr": "127.0.0.1", "client_addr": "127.0.0.1", "enable_debug": true,
		"retry_join": []string{fmt.Sprintf("127.0.0.1:%d", c.port(0)+2)}, "retry_interval": "200ms",
		"limits": object{"http_max_conns_per_client": c.connections},
		"acl": object{"enabled": true, "default_policy": "deny",
			"tokens": object{"initial_management": managementToken, "agent": managementToken}},
	}
	if agent < clusterServers {
		config["server"], config["bootstrap_expect"] = true, clusterServers
	}
	if c.isConsul() {
		config["disable_update_check"], config["performance"] = true, object{"raft_multiplier": 1}
		ports["grpc"], ports["grpc_tls"] = -1, -1
	} else {
		config["registrator"] = object{"enabled": false}
	}
	return json.Marshal(config)
}

// start runs the agents. Call stop even after an error.
func (c *cluster) start() (err error) {
	if c.dir, err = os.MkdirTemp("", "berth-bench-"); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(c.dir, "log"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	key := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())[:32])
	for i := range clusterServers + 1 {
		file := filepath.Join(c.dir, fmt.Sprintf("%d.json", i))
		config, err := c.config(i, key)
		if err = errors.Join(err, os.WriteFile(file, config, 0o600)); err != nil {
			return err
		}
		agent := exec.Command(c.binary, "agent", "-config-file", file, "-log-level", "warn")
		agent.Stdout, agent.Stderr = log, log
		agent.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := agent.Start(); err != nil {
			return err
		}
		c.agents = append(c.agents, agent)
	}
	return nil
}

func (c *cluster) stop() {
	for _, agent := range c.agents {
		_ = agent.Process.Kill()
		_ = agent.Wait()
	}
	_ = os.RemoveAll(c.dir)
}

// secure creates the token of the jobs. It also gives berth's hosts certificates, as `berth init` does.
func (c *cluster) secure() error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	for _, step := range []struct{ method, path, body string }{
		{http.MethodPut, "/v1/acl/policy", fmt.Sprintf(`{"Name":"bench","Rules":%q}`, benchRules)},
		{http.MethodPut, "/v1/acl/token", fmt.Sprintf(`{"SecretID":%q,"Policies":[{"Name":"bench"}]}`, benchToken)},
		{http.MethodPost, "/v1/operator/certificates", ""},
	} {
		err := benchkit.Poll(ctx, 100*time.Millisecond, func() error {
			_, err := once(c.api(clusterServers), step.method, step.path, step.body)
			if errors.Is(err, errNotFound) { // Consul, or a release without certificates
				return nil
			}
			return err
		})
		if err != nil {
			log, _ := os.ReadFile(filepath.Join(c.dir, "log"))
			return fmt.Errorf("set up %s: %w\n%s", c.name, err, log)
		}
	}
	return nil
}

// client returns the client agent with the token of the jobs, and the servers behind it.
func (c *cluster) client() (server, error) {
	s := c.api(clusterServers)
	s.token = benchToken
	leader, err := once(s, http.MethodGet, "/v1/status/leader", "")
	for i := range clusterServers {
		at := len(s.behind)
		if strings.Contains(string(leader), fmt.Sprintf(`:%d"`, c.port(i)+1)) {
			at = 0
		}
		s.behind = slices.Insert(s.behind, at, c.api(i))
	}
	return s, err
}
