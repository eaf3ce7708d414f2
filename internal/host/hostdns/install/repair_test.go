package install

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// planned returns the changes of an installation on a kind of host.
func planned(t *testing.T, b *hosttest.Bench, o Options) []record.Change {
	t.Helper()
	return planFor(t, b, o).changes
}

func planFor(t *testing.T, b *hosttest.Bench, o Options) *plan {
	t.Helper()
	f, err := prepare(b.Host, &o)
	testutil.NoError(t, err)
	p, err := newPlan(b.Host, o, f)
	testutil.NoError(t, err)
	return p
}

// applyPlan installs without any test, which would need the programs of the host's kind.
func applyPlan(t *testing.T, b *hosttest.Bench, o Options) {
	t.Helper()
	testutil.NoError(t, Apply(t.Context(), b.Host, o))
}

// files returns what the host has outside berth's own directories, with the upstreams.
func files(b *hosttest.Bench) map[string]string {
	all := map[string]string{}
	testutil.NoError(b.T, filepath.WalkDir(b.Root, func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, b.Root)
		if err == nil && !d.IsDir() && (name == hostdns.UpstreamsFile || !strings.HasPrefix(name, "/var/lib/berth")) {
			e, _ := hostfile.Read(path)
			all[name] = e.Target + string(e.Data)
		}
		return err
	}))
	return all
}

func sameFiles(t *testing.T, got, want map[string]string) {
	t.Helper()
	both := maps.Clone(got)
	maps.Copy(both, want)
	for name := range both {
		if got[name] != want[name] {
			t.Errorf("%s has\n%s\nwant\n%s", name, got[name], want[name])
		}
	}
}

// Whatever an earlier release was told, installing again gives what a first installation would, and uninstall undoes both.
func TestRepair_UpgradeEqualsANewInstallation(t *testing.T) {
	for host, prepare := range hosttest.Hosts {
		for i, o := range []Options{{}, {Search: hostdns.Last, Domain: "berth.example"}, {Search: hostdns.None}, {Link: true}, {NoDocker: true}} {
			if o.Link && !strings.HasPrefix(host, "resolved") || o.Search == hostdns.Last && host == "resolvconf" {
				continue // the first is refused, and the files of the second do not show it
			}
			t.Run(fmt.Sprint(host, i), func(t *testing.T) {
				fresh, b := hosttest.New(t), hosttest.New(t)
				fresh.Port = b.Port
				prepare(fresh)
				prepare(b)
				before := files(b)
				hosttest.UnderSystemd(fresh)
				applyPlan(t, fresh, o)

				hosttest.WithAddrs(b)
				o.olderAgent = true
				applyPlan(t, b, o)
				r, err := record.Load(b.Host)
				testutil.NoError(t, err)
				r.Choices = nil
				testutil.NoError(t, record.Save(b.Host, r))
				hosttest.UnderSystemd(b)
				applyPlan(t, b, Options{})
				sameFiles(t, files(b), files(fresh))

				testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
				sameFiles(t, files(b), before)
			})
		}
	}
}

func TestRepair_TakesServersFromAnEditedResolvConf(t *testing.T) {
	for name, c := range map[string]struct {
		edit                func(string) string
		upstreams, restored string
	}{
		"corrected": {
			func(s string) string { return strings.Replace(s, "10.9.9.9", "10.9.9.10", 1) },
			"10.9.9.10", "nameserver 10.9.9.10\nsearch corp.example\noptions edns0 rotate\n",
		},
		"replaced": {func(string) string { return "nameserver 10.7.7.7\n" }, "10.7.7.7", "nameserver 10.7.7.7\n"},
		"another domain": {
			func(s string) string { return strings.Replace(s, "corp.example", "new.example", 1) },
			"10.9.9.9", "nameserver 10.9.9.9\nsearch new.example\noptions edns0 rotate\n",
		},
		"emptied of servers": {func(string) string { return hostdns.Marker + "\nnameserver 127.0.0.1\n" }, "10.9.9.9", "nameserver 10.9.9.9\n"},
	} {
		for _, repair := range []bool{true, false} {
			t.Run(fmt.Sprint(name, repair), func(t *testing.T) {
				b := hosttest.New(t)
				testutil.NoError(t, installYes(b, Options{}))
				b.Write(hostdns.ResolvConfPath, c.edit(b.Read(hostdns.ResolvConfPath)))
				if repair {
					testutil.NoError(t, installYes(b, Options{}))
					testutil.Equal(t, probe.JoinAddrs(record.SavedUpstreams(b.Host).Servers), c.upstreams)
					hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\nnameserver "+c.upstreams+"\nsearch short.consul")
					testutil.NoError(t, installYes(b, Options{}))
					hosttest.Contains(t, b.Said(), "nothing needs repair")
				}
				testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
				testutil.Equal(t, b.Read(hostdns.ResolvConfPath), c.restored)
			})
		}
	}
}

func TestRepair_KeepsWorkingUpstreamsInBerthsPlace(t *testing.T) {
	b := hosttest.New(t)
	hosttest.UnderSystemd(b)
	applyPlan(t, b, Options{Address: netip.MustParseAddrPort("127.0.0.2:0")})
	b.Write(hostdns.UpstreamsFile, "nameserver 127.0.0.1\nnameserver 10.9.9.9\n") // only the first responds
	b.Write(hostdns.ResolvConfPath, "nameserver 10.1.1.1\n"+b.Read(hostdns.ResolvConfPath)+"nameserver 10.2.2.2\n")
	applyPlan(t, b, Options{})
	testutil.Equal(t, probe.JoinAddrs(record.SavedUpstreams(b.Host).Servers), "10.1.1.1 127.0.0.1 10.2.2.2")
}

func TestRepair_CorruptFilesHaveACopy(t *testing.T) {
	for _, repair := range []bool{true, false} {
		b := hosttest.New(t)
		testutil.NoError(t, installYes(b, Options{}))
		b.Write(hostdns.RecordFile, "")
		b.Write(hostdns.UpstreamsFile, "\x00\xff")
		testutil.Equal(t, record.UpstreamsPath(b.Host), hostdns.UpstreamsCopy)
		if repair {
			testutil.NoError(t, installYes(b, Options{}))
			testutil.Equal(t, b.Read(hostdns.RecordFile), b.Read(hostdns.StateCopy))
			hosttest.Contains(t, b.Read(hostdns.UpstreamsFile), "nameserver 10.9.9.9\n")
		}
		testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	}
}

func TestRepair_AfterAMacvlanContainer(t *testing.T) {
	b := hosttest.New(t)
	hosttest.UnderSystemd(b)
	applyPlan(t, b, Options{})
	hosttest.WithMacvlan(b)
	applyPlan(t, b, Options{})
	b.Gone(hostdns.DaemonJSON)
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\nnameserver 169.254.53.1\n")
}

func TestRepair_AfterAnIPv6OnlyContainer(t *testing.T) {
	const berth = `"169.254.53.1"`
	for own, want := range map[string]string{
		`{"debug": true}`:          `{"debug": true}`,
		`{"dns": ["2001:db8::1"]}`: "2001:db8::1",
		`{"dns": ["192.0.2.1"]}`:   berth, // the container would gain nothing
	} {
		for _, later := range []bool{true, false} {
			b := hosttest.New(t)
			hosttest.UnderSystemd(b)
			b.Programs.Missing = []string{"dockerd"}
			b.Write(hostdns.DaemonJSON, own)
			if later {
				applyPlan(t, b, Options{})
			}
			hosttest.WithMacvlan(b)
			b.Programs.Reply["docker network inspect"] = func([]string) (string, error) {
				return `[{"Name": "lan", "Driver": "bridge", "EnableIPv4": false}]`, nil
			}
			if r, _ := record.Load(b.Host); later {
				upgrade, err := planUpdate(t.Context(), b.Host, r)
				testutil.NoError(t, err)
				testutil.NoError(t, upgrade.apply(t.Context(), nil))
				hosttest.Contains(t, b.Read(hostdns.DaemonJSON), berth)
			}
			applyPlan(t, b, Options{})
			hosttest.Contains(t, b.Read(hostdns.DaemonJSON), want)
		}
	}
}

func TestCheckAnswer_AGlobalDomainMayWin(t *testing.T) {
	b := hosttest.New(t)
	hosttest.HostResolved(b)
	b.Write("/etc/systemd/resolved.conf", "[Resolve]\nDNS=10.1.1.1\nDomains=corp.example\n")
	p := planFor(t, b, Options{})
	testutil.NoError(t, checkAnswer(t.Context(), p.o, "web", "10.7.0.99")) // a wildcard in the global domain
}

func TestRepair_KeepsUpstreamsFromDHCP(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	b.Write(hostdns.UpstreamsFile, "nameserver 10.5.5.5\n")
	testutil.NoError(t, os.Remove(b.Path(hostdns.ResolvConfPath)))
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\n")
	testutil.Equal(t, b.Read(hostdns.UpstreamsFile), "nameserver 10.5.5.5\n")
}

func TestRepair_KeepsALinkToUpstreams(t *testing.T) {
	b := hosttest.New(t)
	b.Write(hostdns.ResolvConfPath, "nameserver 127.0.0.1\n")
	b.Write(hostdns.ManagerReal, "nameserver 10.5.5.5\n")
	applyPlan(t, b, Options{})
	testutil.Equal(t, planFor(t, b, Options{}).inPlace(), true)
}

func TestRepair_KeepsOptionsUnlessOthersAreGiven(t *testing.T) {
	b := hosttest.New(t)
	hosttest.UnderSystemd(b)
	applyPlan(t, b, Options{Fallback: true, Search: hostdns.Last})
	want := b.Read(hostdns.ResolvConfPath)
	hosttest.Contains(t, want, "nameserver 127.0.0.1\nnameserver 10.9.9.9\nsearch corp.example short.consul\noptions timeout:2")
	testutil.Equal(t, planFor(t, b, Options{}).inPlace(), true)

	applyPlan(t, b, Options{Alone: true})
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\nnameserver 169.254.53.1\nsearch corp.example short.consul\noptions edns0 rotate\n")
}

func TestRepair_ChangesTheMode(t *testing.T) {
	b, fresh := hosttest.New(t), hosttest.New(t)
	hosttest.HostResolved(b)
	hosttest.HostResolved(fresh)
	fresh.Port = b.Port
	applyPlan(t, fresh, Options{Link: true})
	applyPlan(t, b, Options{Mode: hostdns.ResolvConfFile})
	applyPlan(t, b, Options{Mode: hostdns.Resolved})
	b.Programs.Ran = nil
	applyPlan(t, b, Options{Link: true})
	sameFiles(t, files(b), files(fresh))
	testutil.Equal(t, b.Programs.Ran[len(b.Programs.Ran)-1], "systemctl restart systemd-resolved")
}

func TestRepair_KeepsALaterDaemonJSON(t *testing.T) {
	const edited = `{"dns": ["172.17.0.1"], "live-restore": true}`
	b := hosttest.New(t)
	hosttest.WithAddrs(b)
	applyPlan(t, b, Options{olderAgent: true})
	b.Write(hostdns.DaemonJSON, edited)
	applyPlan(t, b, Options{})
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "search short.consul")
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), edited)

	hosttest.UnderSystemd(b)
	applyPlan(t, b, Options{})
	hosttest.Contains(t, b.Read(hostdns.DaemonJSON), hostdns.OwnAddr.String())
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), "{\n  \"live-restore\": true\n}\n")
}

func TestRepair_AFailureRestoresTheEarlierInstallation(t *testing.T) {
	b := hosttest.New(t)
	hosttest.WithAddrs(b)
	applyPlan(t, b, Options{})
	before, saved := files(b), b.Read(hostdns.RecordFile)
	b.Write(hostdns.UpstreamsFile, "") // which must not replace the copy
	hosttest.UnderSystemd(b)
	b.Programs.Reply["systemctl restart "+hostdns.StandbyName] = func([]string) (string, error) { return "", errors.New("the unit has failed") }
	err := planFor(t, b, Options{}).apply(t.Context(), nil)
	testutil.Equal(t, errors.Is(err, hostdns.ErrRolledBack), true)
	hosttest.Contains(t, err.Error(), "the unit has failed")
	sameFiles(t, files(b), before)
	testutil.Equal(t, b.Read(hostdns.RecordFile), saved)
	testutil.Equal(t, slices.Contains(b.Programs.Ran, "systemctl stop "+hostdns.StandbyName), true)
}

func TestRepair_AnUpgradeMayBeDeclined(t *testing.T) {
	b := hosttest.InstalledBy(t, testrelease.Third)
	before := b.Read(hostdns.ResolvConfPath)
	testutil.NoError(t, Install(t.Context(), b.Host, Options{}))
	hosttest.Contains(t, b.Said(), "installed already")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), before)
	b.Write(hostdns.ResolvConfPath, hosttest.Corporate)
	hosttest.WantError(t, Install(t.Context(), b.Host, Options{}), "did not agree")
}

func TestRecord_KeepsItsChoices(t *testing.T) {
	r, err := readFixture(t, "../testdata/choices/host-dns.json")
	testutil.NoError(t, err)
	testutil.Equal(t, *r.Choices == record.Choices{Search: hostdns.Last, Fallback: true, NoDocker: true, Bridge: hosttest.TestBridge}, true)
	testutil.Equal(t, r.DockerUpdated.Format(time.DateOnly), "2026-02-03")
}

func TestInstall_InAContainerThatCannotHaveTheAddress(t *testing.T) {
	for _, file := range [][2]string{
		{hostdns.ResolvConfPath, "nameserver 169.254.53.1\n"}, // the outer host's berth
		{hostdns.ResolvConfPath, "nameserver 127.0.0.11\n# ExtServers: [169.254.53.1]\n"},
		{"/proc/1/status", "CapBnd:\t00000000a82425fb\n"},
	} {
		b := hosttest.New(t)
		hosttest.UnderSystemd(b)
		b.Write(file[0], file[1])
		applyPlan(t, b, Options{})
		b.Gone(hostdns.StandbyUnit)
		testutil.Equal(t, len(record.SavedUpstreams(b.Host).Servers), 1)
		hosttest.Contains(t, b.Read(hostdns.DaemonJSON), hosttest.TestBridge.String())
	}
}
