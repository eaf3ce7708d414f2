package hostdns

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestInstall_SearchesWhatAnOlderAgentAnswers(t *testing.T) {
	b := newBench(t)
	b.dns.set(func(f *fakeDNS) { delete(f.names, "consul.short.consul") })
	testutil.NoError(t, b.install(Options{}))
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.said(), "installed already")
	contains(t, b.read(resolvConf), "search service.consul corp.example\n")

	b.dns.set(func(f *fakeDNS) { f.names["consul.short.consul"] = "10.0.0.1" })
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.read(resolvConf), "search short.consul corp.example\n")
}
