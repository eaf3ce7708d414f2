package install

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestInstall_SearchesWhatAnOlderAgentAnswers(t *testing.T) {
	b := hosttest.New(t)
	b.DNS.Set(func(f *hosttest.FakeDNS) { delete(f.Names, "consul.short.consul") })
	testutil.NoError(t, installYes(b, Options{}))
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Said(), "installed already")
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "search service.consul corp.example\n")

	b.DNS.Set(func(f *hosttest.FakeDNS) { f.Names["consul.short.consul"] = "10.0.0.1" })
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "search short.consul corp.example\n")
}
