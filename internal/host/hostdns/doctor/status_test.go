package doctor

import (
	"errors"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestStatus(t *testing.T) {
	b := hosttest.New(t)
	b.OnPort53()
	b.Write(hostdns.ResolvConfPath, "nameserver 127.0.0.1\nnameserver 10.9.9.9\nsearch short.consul corp.example\noptions rotate\n")
	testutil.NoError(t, hosttest.ErrorOf(Status(t.Context(), b.Host, "")))
	hosttest.Contains(t, b.Said(), "Installed: no", "udp 127.0.0.1:53          berth (pid 42)",
		"  10.9.9.9\n  127.0.0.1 left out: it is berth",
		"glibc:  asks for web.short.consul, then web.corp.example, then web, at one of 127.0.0.1, 10.9.9.9 in turn (rotate)",
		"musl:   asks for web.short.consul, then web.corp.example, then web, at all 2 servers at once: the first answer wins",
		"default bridge: at 10.9.9.9, which is not berth")
	b.Write(hostdns.ResolvConfPath, "nameserver 127.0.0.1\noptions ndots:0\nsearch a\n")
	b.Write(hostdns.DaemonJSON, `{"dns":["172.17.0.1"]}`)
	testutil.NoError(t, hosttest.ErrorOf(Status(t.Context(), b.Host, "db")))
	hosttest.Contains(t, b.Said(), "glibc:  asks for db, then db.a, at 127.0.0.1", "musl:   asks for db, at 127.0.0.1",
		"none: names outside the catalog get SERVFAIL", "a container called db, then db alone, at 172.17.0.1")
	hosttest.HostResolved(b)
	b.Write(hostdns.DaemonJSON, `{}`)
	testutil.NoError(t, hosttest.ErrorOf(Status(t.Context(), b.Host, "")))
	hosttest.Contains(t, b.Said(), "default bridge: at 10.9.9.9, which is not berth")
	testutil.Equal(t, errors.Is(hosttest.ErrorOf(Status(t.Context(), b.Host, "a b")), hostdns.ErrUsage), true)
}
