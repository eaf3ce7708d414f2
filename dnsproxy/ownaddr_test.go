package dnsproxy

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/testkit/testutil"
)

func TestOwnAddr_IsAnUpstreamOnlyForOtherAgents(t *testing.T) {
	listed := func() []string { return []string{"169.254.53.1:53", "192.0.2.53:53"} }
	testutil.Equal(t, withoutOwnAddr(hostdns.UpstreamsFile, listed()), listed()[1:])
	testutil.Equal(t, withoutOwnAddr(hostdns.ResolvConfPath, listed()), listed()) // as in a container on berth's host
}
