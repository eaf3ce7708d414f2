//go:build !portable

package sockets

import (
	"os/exec"
	"testing"
	"time"
)

func TestChanges(t *testing.T) {
	changed := Changes(t.Context())
	if out, err := exec.Command("ip", "link", "add", "berthtest0", "type", "bridge").CombinedOutput(); err != nil {
		t.Skipf("an interface cannot be added here: %s", out)
	}
	defer exec.Command("ip", "link", "del", "berthtest0").Run()
	select {
	case <-changed:
	case <-time.After(10 * time.Second):
		t.Fatal("a new interface was not reported")
	}
}
