package main

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// Without a scrape by Prometheus, a loop must set the gauges.
func TestLive_StateGaugesReachStatsd(t *testing.T) {
	t.Parallel()
	statsd, err := net.ListenPacket("udp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer statsd.Close()
	// A process has one sink for metrics, which each agent that starts in it would replace.
	agent, _ := newChild(t, "agent", "-dev", "-hcl", fmt.Sprintf("telemetry { statsd_address = %q }", statsd.LocalAddr()))
	agent.Start()
	testutil.NoError(t, statsd.SetReadDeadline(time.Now().Add(time.Minute)))
	packet := make([]byte, 64<<10)
	for {
		n, _, err := statsd.ReadFrom(packet)
		testutil.NoError(t, err)
		if strings.Contains(string(packet[:n]), ".autopilot.healthy:") {
			return
		}
	}
}
