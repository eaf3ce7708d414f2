package proxylabels

import (
	"strings"
	"testing"
)

func TestScansStopped(t *testing.T) {
	const variable = "CADDY_DOCKER_SCAN_STOPPED_CONTAINERS="
	for _, c := range []struct {
		env, args string
		want      bool
	}{
		{"A=1 " + variable + "true", "docker-proxy", true},
		{variable + "YES", "", true},
		{variable + "1", "", true},
		{variable + "on", "", false},
		{variable + "false", "--scan-stopped-containers", false},
		{variable, "docker-proxy --scan-stopped-containers", true},
		{"", "-scan-stopped-containers=true", true},
		{"", "--scan-stopped-containers=false", false},
		{"", "docker-proxy", false},
	} {
		if got := ScansStopped(strings.Fields(c.env), strings.Fields(c.args)); got != c.want {
			t.Errorf("%q with %q: got %v", c.env, c.args, got)
		}
	}
}
