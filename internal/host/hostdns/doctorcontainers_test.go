package hostdns

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestDoctor_ContainerWhoseServersAreHidden(t *testing.T) {
	b := newBench(t)
	d := &doctor{h: b.Host}
	c := container{ResolvConfPath: "/var/lib/docker/containers/web/resolv.conf"}

	unreadable := d.examine(t.Context(), engine{}, c, true)
	testutil.Equal(t, unreadable.level, warn)
	contains(t, unreadable.fix, "root")

	b.write(c.ResolvConfPath, "nameserver 127.0.0.11\noptions ndots:0\n") // as Docker 20.10 writes it
	oldEngine := d.examine(t.Context(), engine{}, c, true)
	testutil.Equal(t, oldEngine.level, fine)
	contains(t, oldEngine.text, "not queried")
}
