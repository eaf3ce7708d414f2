package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

func TestLive_ServiceWithPortsGetsTheDefaultOne(t *testing.T) {
	t.Parallel()
	file := func(name, ports string) string {
		path := filepath.Join(t.TempDir(), "service.hcl")
		text := `service { name = "` + name + `", ports = [{ name = "admin", port = 81 }, ` + ports + `] }`
		testutil.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	const http = `{ name = "http", port = 80, default = true }`
	a := startLive(t, "-config-file", file("file", http))
	testutil.Equal(t, strings.Contains(a.log.String(), "admin=81"), true)
	a.run("services", "register", file("command", http)).mustSay(t, 0, "admin=81")
	testutil.Eventually(t, time.Minute, 10*time.Millisecond, func() error {
		if !strings.Contains(a.log.String(), "a registration has several ports") {
			return errors.New("the agent has not logged the dropped port")
		}
		return nil
	})
	a.run("services", "register", file("bad", "")).mustSay(t, 1, "exactly one")

	const ports = `"Ports": [{"Name": "admin", "Port": 81}, {"Name": "http", "Port": 80, "Default": true}]`
	a.putJSON("/v1/agent/service/register", []byte(`{"Name": "agent", `+ports+`}`))
	a.catalogPut("register", `{"Node": "x", "Address": "192.0.2.1", "Service": {"Service": "catalog", `+ports+`}}`)
	a.putJSON("/v1/txn", []byte(`[{"Service": {"Verb": "set", "Node": "x",
		"Service": {"ID": "txn", "Service": "txn", `+ports+`}}}]`))
	for name, node := range map[string]string{"file": "n1", "command": "n1", "agent": "n1", "catalog": "x", "txn": "x"} {
		a.awaitInstances(name, node+"/"+name+"=passing")
		testutil.Equal(t, a.entries(name)[0].Service.Port, 80)
	}
	for _, bad := range []string{`"Port": 1, ` + ports, `"Ports": [{"Port": 70000, "Default": true}]`} {
		err := a.client().Put(t.Context(), "/v1/agent/service/register", nil, []byte(`{"Name": "a", `+bad+`}`), nil)
		testutil.Equal(t, client.HasStatus(err, 400), true)
	}
}
