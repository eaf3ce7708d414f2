//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestInit_WaitsForABusyAgent freezes the agent at the moment at which its address appears.
func TestInit_WaitsForABusyAgent(t *testing.T) {
	testutil.Long(t)
	h := lab.New(t).Cluster(1, `cat >/usr/local/sbin/ip <<'END'
#!/bin/sh
if [ "$1 $2" = "address replace" ] && mkdir /run/frozen 2>/dev/null; then
	systemctl kill -s STOP berth
	systemd-run -q sh -c 'sleep 15; systemctl kill -s CONT berth'
fi
exec /usr/bin/ip "$@"
END
chmod +x /usr/local/sbin/ip`)[0]
	h.Sh("test -d /run/frozen; getent hosts consul.service.consul")
}
