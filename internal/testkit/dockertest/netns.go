package dockertest

import (
	"fmt"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
)

var namespaces atomic.Int64

// Netns creates a named network namespace that has only loopback, for StartIn. Whatever an engine
// creates in it, such as bridges and firewall rules, ends with the test.
func Netns(t testing.TB) string {
	t.Helper()
	Require(t)
	name := fmt.Sprintf("berth-host-%d-%d", os.Getpid(), namespaces.Add(1))
	output(t, "ip", "netns", "add", name)
	ifKilled(t, nil, removeNetns, name)
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "del", name).Run() })
	output(t, "ip", "-n", name, "link", "set", "lo", "up")
	return name
}
