package dnsproxy

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestOwnAddr_IsAnUpstreamOnlyForOtherAgents(t *testing.T) {
	listed := func() []string { return []string{"169.254.53.1:53", "192.0.2.53:53"} }
	b := hosttest.New(t)
	testutil.Equal(t, withoutOwnAddr(b.Host, hostdns.UpstreamsFile, listed()), listed())
	b.Write(hostdns.StandbyUnit, "")
	testutil.Equal(t, withoutOwnAddr(b.Host, hostdns.UpstreamsFile, listed()), listed()[1:])
	testutil.Equal(t, withoutOwnAddr(b.Host, hostdns.ResolvConfPath, listed()), listed()) // as in a container on berth's host
}
