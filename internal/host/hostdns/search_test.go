package hostdns

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestInstall_SearchesWhatAnOlderAgentAnswers(t *testing.T) {
	b := newBench(t)
	b.dns.set(func(f *fakeDNS) { delete(f.names, "consul.short.consul") })
	testutil.NoError(t, b.install(Options{}))
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.said(), "run this again when the agent is of this release")
	contains(t, b.read(resolvConf), "search service.consul corp.example\n")

	b.dns.set(func(f *fakeDNS) { f.names["consul.short.consul"] = "10.0.0.1" })
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.read(resolvConf), "search short.consul corp.example\n")
}

// planned returns the changes of an installation on a kind of host.
func planned(t *testing.T, b *bench, o Options) []change {
	t.Helper()
	f, err := b.look()
	testutil.NoError(t, err)
	testutil.NoError(t, o.fill(53))
	o.Mode = f.owner
	o.choose(b.Host, f)
	p, err := b.plan(o, f)
	testutil.NoError(t, err)
	return p.changes
}

func TestWithSearchDomain_EqualsANewInstallation(t *testing.T) {
	for host, prepare := range hosts {
		for _, o := range []Options{{}, {Search: Last, Domain: "berth.example"}, {Link: true}} {
			b := newBench(t)
			prepare(b)
			want := planned(t, b, o)
			o.olderAgent = true
			testutil.NoError(t, o.fill(53))
			old := &record{Domain: o.Domain, Changes: planned(t, b, o)}
			if got := old.withSearchDomain(); !reflect.DeepEqual(got, want) {
				t.Errorf("%s with %+v:\n%+v\nwant\n%+v", host, o, got, want)
			}
			testutil.Equal(t, (&record{Domain: o.Domain, Changes: want}).withSearchDomain() == nil, true)
		}
	}
}

func TestUpdateSearch_AFailureRestoresTheInstallation(t *testing.T) {
	b := newBench(t)
	hostResolved(b)
	old := &record{Phase: phaseInstalled, Mode: Resolved, Domain: "consul"}
	old.Changes = planned(t, b, Options{olderAgent: true})
	testutil.NoError(t, b.reapply(t.Context(), old))
	b.runner.reply["getent ahosts"] = func([]string) (string, error) { return "10.0.0.1 STREAM", nil }
	b.runner.reply["systemctl restart"] = func([]string) (string, error) {
		if strings.Contains(b.read(resolvedDropIn), "short.consul") {
			return "", errors.New("the unit has failed")
		}
		return "", nil
	}
	contains(t, fmt.Sprint(b.install(Options{})), "the unit has failed")
	contains(t, b.read(resolvedDropIn), "Domains=service.consul ~consul")
	contains(t, fmt.Sprint(b.OutdatedSearch()), "service.consul")
}

func TestUpdateSearch_KeepsALaterDaemonJSON(t *testing.T) {
	const edited = `{"dns": ["172.17.0.1"], "live-restore": true}`
	b := newBench(t)
	old := &record{Phase: phaseInstalled, Mode: ResolvConfFile, Domain: "consul"}
	old.Changes = planned(t, b, Options{olderAgent: true, Bridge: testBridge})
	testutil.NoError(t, b.reapply(t.Context(), old))
	b.write(daemonJSON, edited)
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.read(resolvConf), "search short.consul")
	testutil.Equal(t, b.read(daemonJSON), edited)
}
