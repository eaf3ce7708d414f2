//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/miekg/dns"

	"berth/internal/client"
	"berth/test/bench/internal/benchkit"
)

// scenario is a series of jobs on one agent.
type scenario struct {
	name    string // for -only
	size    int    // the usual one
	prepare work   // is not measured; may be nil
	jobs    []job
	noACLs  bool // they make no difference to this work
}

// job is the work of one row.
type job struct {
	what string // with %s for the sizes
	run  work
	also *figure // for a second row; may be nil
}

type work func(ctx context.Context, a *agent, size int) error

// object is a JSON object.
type object map[string]any

func scenarios() []scenario {
	return []scenario{
		{name: "agent", size: 300, jobs: []job{
			{what: "register %s services at one agent", run: each(registerService)},
			{what: "update each of their %s TTL checks", run: each(passCheck)},
			{what: "read the health of each of the %s at the agent, by ID and name", run: each(readHealth)},
			{what: "deregister each of the %s", run: each(deregisterService)},
		}},
		{name: "devices", size: 300, jobs: []job{
			{what: "register %s devices with a host name each", run: each(registerDevice)},
			{what: "deregister each of the %s devices", run: each(deregisterService)},
		}},
		{name: "catalog", size: 300, jobs: []job{
			{what: "register %s instances on one node in the catalog", run: each(registerOnOneNode)},
			{what: "deregister that node with its %s instances", run: deregisterNode},
		}},
		{name: "tags", size: 5000, prepare: registerTags, jobs: []job{
			{what: "list services with %s tags", run: listServices},
		}},
		{name: "sessions", size: 1000, jobs: []job{
			{what: "create %s sessions with locks", run: each(createSession)},
			{what: "renew a tenth of the %s sessions", run: renewSessions},
		}},
		{name: "hosts", size: 20_000, jobs: []job{
			{what: "hosts file with %s addresses for one name", run: loadHosts},
		}},
		{name: "changes", size: 500, prepare: registerLargeService, jobs: []job{
			{what: "100 changes of a service with %s instances, read by DNS (A, SRV)", run: changeAndResolve},
			{what: "100 changes among %s instances, read by the web UI's request", run: changeAndFollow},
		}},
		{name: "kv", size: 2000, prepare: writeKeyFile, jobs: []job{
			{what: "kv import of %s keys, command and agent", run: importKeys, also: &wallTime},
			{what: "kv export of %s keys, command and agent", run: exportKeys},
		}},
	}
}

// each makes work that calls f for 0 to size-1.
func each(f func(ctx context.Context, a *agent, i int) error) work {
	return func(ctx context.Context, a *agent, size int) error {
		for i := range size {
			if err := f(ctx, a, i); err != nil {
				return err
			}
		}
		return nil
	}
}

func serviceName(i int) string { return fmt.Sprint("app-", i) }

func address(i int) string { return fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255) }

func expect(what string, got, want int) error {
	if got != want {
		return fmt.Errorf("got %d %s, want %d", got, what, want)
	}
	return nil
}

func registerService(ctx context.Context, a *agent, i int) error {
	def := object{"Name": serviceName(i), "Port": 8000, "Check": object{"TTL": "1h"}}
	return a.app.Put(ctx, "/v1/agent/service/register", nil, def, nil)
}

func registerDevice(ctx context.Context, a *agent, i int) error {
	def := object{"Name": serviceName(i), "Address": address(i), "Hosts": []string{serviceName(i) + ".home.arpa"}}
	return a.admin.Put(ctx, "/v1/agent/service/register", nil, def, nil)
}

func passCheck(ctx context.Context, a *agent, i int) error {
	return a.app.Put(ctx, "/v1/agent/check/pass/service:"+serviceName(i), nil, nil, nil)
}

func readHealth(ctx context.Context, a *agent, i int) error {
	if err := a.app.Get(ctx, "/v1/agent/health/service/id/"+serviceName(i), nil, nil); err != nil {
		return err
	}
	return a.app.Get(ctx, "/v1/agent/health/service/name/"+serviceName(i), nil, nil)
}

func deregisterService(ctx context.Context, a *agent, i int) error {
	return a.app.Put(ctx, "/v1/agent/service/deregister/"+serviceName(i), nil, nil, nil)
}

// register puts an instance with a passing check on a node without an agent.
func register(ctx context.Context, a *agent, node int, instance object) error {
	id := instance["ID"]
	return a.app.Put(ctx, "/v1/catalog/register", nil, object{
		"Node": fmt.Sprint("host-", node), "Address": address(node), "Service": instance,
		"Check": object{"CheckID": id, "Name": "alive", "ServiceID": id, "Status": "passing"},
	}, nil)
}

func registerOnOneNode(ctx context.Context, a *agent, i int) error {
	return register(ctx, a, 0, object{"ID": serviceName(i), "Service": serviceName(i)})
}

func deregisterNode(ctx context.Context, a *agent, _ int) error {
	return a.app.Put(ctx, "/v1/catalog/deregister", nil, object{"Node": "host-0"}, nil)
}

const largeService = "app-large"

// registerTags spreads distinct tags over the instances of one service.
func registerTags(ctx context.Context, a *agent, size int) error {
	const perInstance = 100
	for node := range size / perInstance {
		tags := make([]string, perInstance)
		for i := range tags {
			tags[i] = fmt.Sprint("tag-", node*perInstance+i)
		}
		if err := register(ctx, a, node, object{"ID": largeService, "Service": largeService, "Tags": tags}); err != nil {
			return err
		}
	}
	return nil
}

func listServices(ctx context.Context, a *agent, size int) error {
	var services map[string][]string
	if err := a.app.Get(ctx, "/v1/catalog/services", nil, &services); err != nil {
		return err
	}
	return expect("tags", len(services[largeService]), size)
}

func createSession(ctx context.Context, a *agent, i int) error {
	var session struct{ ID string }
	if err := a.app.Put(ctx, "/v1/session/create", nil, object{"Name": serviceName(i), "TTL": "1h"}, &session); err != nil {
		return err
	}
	a.sessions = append(a.sessions, session.ID)
	var locked bool
	err := a.app.Put(ctx, fmt.Sprint("/v1/kv/app/lock/", i), client.Query("acquire", session.ID), nil, &locked)
	if err == nil && !locked {
		err = fmt.Errorf("session %d did not get its lock", i)
	}
	return err
}

func renewSessions(ctx context.Context, a *agent, size int) error {
	for _, id := range a.sessions[:size/10] {
		if err := a.app.Put(ctx, "/v1/session/renew/"+id, nil, nil, nil); err != nil {
			return err
		}
	}
	return nil
}

// loadHosts replaces the hosts file, and waits until the agent has read it.
func loadHosts(ctx context.Context, a *agent, size int) error {
	var text bytes.Buffer
	for i := range size {
		fmt.Fprintln(&text, address(i), "many.lan")
	}
	next := filepath.Join(a.dir, "hosts.next")
	if err := os.WriteFile(next, text.Bytes(), 0o600); err != nil {
		return err
	}
	if err := os.Rename(next, a.hostsFile()); err != nil {
		return err
	}
	return benchkit.Poll(ctx, 100*time.Millisecond, func() error { return a.resolve(ctx, "many.lan.", dns.TypeA) })
}

// registerLargeService registers 20 instances on each node, by one transaction for each node.
func registerLargeService(ctx context.Context, a *agent, size int) error {
	const perNode = 20
	for n := range size / perNode {
		node := fmt.Sprint("host-", n)
		ops := []object{{"Node": object{"Verb": "set", "Node": object{"Node": node, "Address": address(n)}}}}
		for i := n * perNode; i < (n+1)*perNode; i++ {
			instance := object{"ID": serviceName(i), "Service": largeService, "Address": address(i)}
			ops = append(ops, object{"Service": object{"Verb": "set", "Node": node, "Service": instance}})
		}
		if err := a.app.Put(ctx, "/v1/txn", nil, ops, nil); err != nil {
			return err
		}
	}
	return resolveLargeService(ctx, a)
}

func resolveLargeService(ctx context.Context, a *agent) error {
	const name = largeService + ".service.consul."
	return errors.Join(a.resolve(ctx, name, dns.TypeA), a.resolve(ctx, name, dns.TypeSRV))
}

// moveInstance gives one instance of the large service another address.
func moveInstance(ctx context.Context, a *agent, to string) error {
	return register(ctx, a, 0, object{"ID": serviceName(0), "Service": largeService, "Address": to})
}

func changeAndResolve(ctx context.Context, a *agent, size int) error {
	for i := range 100 {
		if err := moveInstance(ctx, a, address(size+i)); err != nil {
			return err
		}
		if err := resolveLargeService(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

// changeAndFollow asks after each change for the nodes that have changed.
func changeAndFollow(ctx context.Context, a *agent, size int) error {
	index, err := readIndex(ctx, a, "/v1/catalog/node/host-0", "")
	for i := 0; i < 100 && err == nil; i++ {
		if err = moveInstance(ctx, a, address(2*size+i)); err == nil {
			index, err = readIndex(ctx, a, "/v1/catalog/instances", index)
		}
	}
	return err
}

// readIndex sends a blocking query, unless after is empty, and returns the index of the response.
func readIndex(ctx context.Context, a *agent, path, after string) (string, error) {
	response, err := a.app.Open(ctx, http.MethodGet, path, client.Query("index", after), nil)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.Header.Get("X-Consul-Index"), err
}

func keyFile(a *agent) string { return filepath.Join(a.dir, "keys.json") }

func writeKeyFile(_ context.Context, a *agent, size int) error {
	keys := make([]object, size)
	for i := range keys {
		keys[i] = object{"key": fmt.Sprint("app/config/", i), "flags": 0, "value": fmt.Appendf(nil, "%064d", i)}
	}
	text, err := json.MarshalIndent(keys, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(keyFile(a), text, 0o600)
}

func importKeys(ctx context.Context, a *agent, size int) error {
	out, err := a.command(ctx, "kv", "import", "@"+keyFile(a))
	if err != nil {
		return err
	}
	return expect("imported keys", bytes.Count(out, []byte("Imported: ")), size)
}

func exportKeys(ctx context.Context, a *agent, size int) error {
	out, err := a.command(ctx, "kv", "export", "app/")
	if err != nil {
		return err
	}
	return expect("exported keys", bytes.Count(out, []byte(`"key":`)), size)
}
