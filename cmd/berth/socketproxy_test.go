package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestLive_Health_WarnsWhileNetworksAreDenied(t *testing.T) {
	t.Parallel()
	engine, docker := serveEngine(t)
	engine.DenyNetworks(true)
	a := startLive(t, "-docker", docker, "-docker-ip", "192.0.2.10", "-config", "{registrator: {resync: 1s}}")
	for _, denied := range []bool{true, false} {
		engine.DenyNetworks(denied)
		testutil.Eventually(t, 20*time.Second, 250*time.Millisecond, func() error {
			r := a.run("health")
			if r.status != 0 || strings.Contains(r.stdout+r.stderr, "allow NETWORKS") != denied {
				return fmt.Errorf("denied %v: %+v", denied, r)
			}
			if r := a.run("doctor"); strings.Contains(r.stdout, "NETWORKS") != denied {
				return fmt.Errorf("denied %v: %+v", denied, r)
			}
			return nil
		})
	}
}
