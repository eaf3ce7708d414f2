package hostdns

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

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// planned returns the changes of an installation on a kind of host.
func planned(t *testing.T, b *bench, o Options) []change {
	t.Helper()
	return planFor(t, b, o).changes
}

func planFor(t *testing.T, b *bench, o Options) *plan {
	t.Helper()
	f, err := b.prepare(&o)
	testutil.NoError(t, err)
	p, err := b.plan(o, f)
	testutil.NoError(t, err)
	return p
}

// applyPlan installs without any test, which would need the programs of the host's kind.
func applyPlan(t *testing.T, b *bench, o Options) {
	t.Helper()
	testutil.NoError(t, b.Apply(t.Context(), o))
}

// underSystemd gives the bench a docker0, and an agent that runs from the packaged unit.
func underSystemd(b *bench) {
	testutil.NoError(b.t, os.MkdirAll(b.path("/run/systemd/system"), 0o755))
	b.runner.reply["systemctl show"] = func([]string) (string, error) {
		return "ExecStart={ path=/usr/bin/berth ; argv[]=/usr/bin/berth agent ; }\nUser=berth\nGroup=berth\nActiveState=active\n", nil
	}
	b.runner.reply["systemctl restart "+standbyName] = func([]string) (string, error) {
		b.write(standbyRules, "{}")
		testutil.NoError(b.t, os.MkdirAll(b.path(filepath.Dir(StandbySocket)), 0o700))
		return "", nil
	}
	withAddrs(b, Address{"lo", OwnAddr})
}

func withAddrs(b *bench, more ...Address) {
	b.Addrs = func() []Address {
		return append([]Address{{"lo", netip.MustParseAddr("127.0.0.1")}, {"docker0", testBridge}}, more...)
	}
}

// files returns what the host has outside berth's own directories, with the upstreams.
func (b *bench) files() map[string]string {
	all := map[string]string{}
	testutil.NoError(b.t, filepath.WalkDir(b.Root, func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, b.Root)
		if err == nil && !d.IsDir() && (name == upstreamsFile || !strings.HasPrefix(name, "/var/lib/berth")) {
			e, _ := readEntry(path)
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
	for host, prepare := range hosts {
		for i, o := range []Options{{}, {Search: Last, Domain: "berth.example"}, {Search: None}, {Link: true}, {NoDocker: true}} {
			if o.Link && !strings.HasPrefix(host, "resolved") || o.Search == Last && host == "resolvconf" {
				continue // the first is refused, and the files of the second do not show it
			}
			t.Run(fmt.Sprint(host, i), func(t *testing.T) {
				fresh, b := newBench(t), newBench(t)
				fresh.Port = b.Port
				prepare(fresh)
				prepare(b)
				before := b.files()
				underSystemd(fresh)
				applyPlan(t, fresh, o)

				withAddrs(b)
				o.olderAgent = true
				applyPlan(t, b, o)
				r, err := b.loadRecord()
				testutil.NoError(t, err)
				r.Choices = nil
				testutil.NoError(t, b.save(r))
				underSystemd(b)
				applyPlan(t, b, Options{})
				sameFiles(t, b.files(), fresh.files())

				testutil.NoError(t, b.Uninstall(t.Context(), false, false))
				sameFiles(t, b.files(), before)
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
		"emptied of servers": {func(string) string { return marker + "\nnameserver 127.0.0.1\n" }, "10.9.9.9", "nameserver 10.9.9.9\n"},
	} {
		for _, repair := range []bool{true, false} {
			t.Run(fmt.Sprint(name, repair), func(t *testing.T) {
				b := newBench(t)
				testutil.NoError(t, b.install(Options{}))
				b.write(resolvConf, c.edit(b.read(resolvConf)))
				if repair {
					testutil.NoError(t, b.install(Options{}))
					testutil.Equal(t, joinAddrs(b.savedUpstreams().servers), c.upstreams)
					contains(t, b.read(resolvConf), "nameserver 127.0.0.1\nnameserver "+c.upstreams+"\nsearch short.consul")
					testutil.NoError(t, b.install(Options{}))
					contains(t, b.said(), "nothing needs repair")
				}
				testutil.NoError(t, b.Uninstall(t.Context(), false, false))
				testutil.Equal(t, b.read(resolvConf), c.restored)
			})
		}
	}
}

func TestRepair_KeepsWorkingUpstreamsInBerthsPlace(t *testing.T) {
	b := newBench(t)
	underSystemd(b)
	applyPlan(t, b, Options{Address: netip.MustParseAddrPort("127.0.0.2:0")})
	b.write(upstreamsFile, "nameserver 127.0.0.1\nnameserver 10.9.9.9\n") // only the first responds
	b.write(resolvConf, "nameserver 10.1.1.1\n"+b.read(resolvConf)+"nameserver 10.2.2.2\n")
	applyPlan(t, b, Options{})
	testutil.Equal(t, joinAddrs(b.savedUpstreams().servers), "10.1.1.1 127.0.0.1 10.2.2.2")
}

func TestRepair_CorruptFilesHaveACopy(t *testing.T) {
	for _, repair := range []bool{true, false} {
		b := newBench(t)
		testutil.NoError(t, b.install(Options{}))
		b.write(stateFile, "")
		b.write(upstreamsFile, "\x00\xff")
		testutil.Equal(t, b.upstreamsPath(), upstreamsCopy)
		if repair {
			testutil.NoError(t, b.install(Options{}))
			testutil.Equal(t, b.read(stateFile), b.read(stateCopy))
			contains(t, b.read(upstreamsFile), "nameserver 10.9.9.9\n")
		}
		testutil.NoError(t, b.Uninstall(t.Context(), false, false))
		testutil.Equal(t, b.read(resolvConf), corporate)
	}
}

func TestRepair_AfterAMacvlanContainer(t *testing.T) {
	b := newBench(t)
	underSystemd(b)
	applyPlan(t, b, Options{})
	withMacvlan(b)
	applyPlan(t, b, Options{})
	b.gone(daemonJSON)
	contains(t, b.read(resolvConf), "nameserver 127.0.0.1\nnameserver 169.254.53.1\n")
}

func TestCheckAnswer_AGlobalDomainMayWin(t *testing.T) {
	b := newBench(t)
	hostResolved(b)
	b.write("/etc/systemd/resolved.conf", "[Resolve]\nDNS=10.1.1.1\nDomains=corp.example\n")
	p := planFor(t, b, Options{})
	testutil.NoError(t, checkAnswer(t.Context(), p.o, "web", "10.7.0.99")) // a wildcard in the global domain
}

func TestFindings_ResolvedGetsAnotherServer(t *testing.T) {
	b := newBench(t)
	hostResolved(b)
	b.write("/etc/systemd/resolved.conf", "[Resolve]\nDNS=10.1.1.1\nDomains=corp.example\n")
	applyPlan(t, b, Options{})
	moved := func() bool {
		return strings.Contains(fmt.Sprint(b.Findings(nil)), "DNS= of systemd-resolved names 10.2.2.2")
	}
	b.write("/etc/systemd/resolved.conf", "[Resolve]\nDNS=10.2.2.2\n")
	testutil.Equal(t, moved(), true)
	applyPlan(t, b, Options{})
	testutil.Equal(t, moved(), false)
	testutil.Equal(t, joinAddrs(b.savedUpstreams().servers), "10.2.2.2 10.9.9.9")
}

func TestRepair_KeepsUpstreamsFromDHCP(t *testing.T) {
	b := newBench(t)
	testutil.NoError(t, b.install(Options{}))
	b.write(upstreamsFile, "nameserver 10.5.5.5\n")
	testutil.NoError(t, os.Remove(b.path(resolvConf)))
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.read(resolvConf), "nameserver 127.0.0.1\n")
	testutil.Equal(t, b.read(upstreamsFile), "nameserver 10.5.5.5\n")
}

func TestRepair_KeepsALinkToUpstreams(t *testing.T) {
	b := newBench(t)
	b.write(resolvConf, "nameserver 127.0.0.1\n")
	b.write(managerReal, "nameserver 10.5.5.5\n")
	applyPlan(t, b, Options{})
	testutil.Equal(t, planFor(t, b, Options{}).inPlace(), true)
}

func TestRepair_KeepsOptionsUnlessOthersAreGiven(t *testing.T) {
	b := newBench(t)
	underSystemd(b)
	applyPlan(t, b, Options{Fallback: true, Search: Last})
	want := b.read(resolvConf)
	contains(t, want, "nameserver 127.0.0.1\nnameserver 10.9.9.9\nsearch corp.example short.consul\noptions timeout:2")
	testutil.Equal(t, planFor(t, b, Options{}).inPlace(), true)

	applyPlan(t, b, Options{Alone: true})
	contains(t, b.read(resolvConf), "nameserver 127.0.0.1\nnameserver 169.254.53.1\nsearch corp.example short.consul\noptions edns0 rotate\n")
}

func TestRepair_ChangesTheMode(t *testing.T) {
	b, fresh := newBench(t), newBench(t)
	hostResolved(b)
	hostResolved(fresh)
	fresh.Port = b.Port
	applyPlan(t, fresh, Options{Link: true})
	applyPlan(t, b, Options{Mode: ResolvConfFile})
	applyPlan(t, b, Options{Mode: Resolved})
	b.runner.ran = nil
	applyPlan(t, b, Options{Link: true})
	sameFiles(t, b.files(), fresh.files())
	testutil.Equal(t, b.runner.ran[len(b.runner.ran)-1], "systemctl restart systemd-resolved")
}

func TestRepair_KeepsALaterDaemonJSON(t *testing.T) {
	const edited = `{"dns": ["172.17.0.1"], "live-restore": true}`
	b := newBench(t)
	withAddrs(b)
	applyPlan(t, b, Options{olderAgent: true})
	b.write(daemonJSON, edited)
	applyPlan(t, b, Options{})
	contains(t, b.read(resolvConf), "search short.consul")
	testutil.Equal(t, b.read(daemonJSON), edited)

	underSystemd(b)
	applyPlan(t, b, Options{})
	contains(t, b.read(daemonJSON), OwnAddr.String())
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	testutil.Equal(t, b.read(daemonJSON), "{\n  \"live-restore\": true\n}\n")
}

func TestRepair_AFailureRestoresTheEarlierInstallation(t *testing.T) {
	b := newBench(t)
	withAddrs(b)
	applyPlan(t, b, Options{})
	files, record := b.files(), b.read(stateFile)
	b.write(upstreamsFile, "") // which must not replace the copy
	underSystemd(b)
	b.runner.reply["systemctl restart "+standbyName] = func([]string) (string, error) { return "", errors.New("the unit has failed") }
	err := planFor(t, b, Options{}).apply(t.Context(), nil)
	testutil.Equal(t, errors.Is(err, errRolledBack), true)
	contains(t, err.Error(), "the unit has failed")
	sameFiles(t, b.files(), files)
	testutil.Equal(t, b.read(stateFile), record)
	testutil.Equal(t, slices.Contains(b.runner.ran, "systemctl stop "+standbyName), true)
}

func TestRepair_AnUpgradeMayBeDeclined(t *testing.T) {
	b := installedBy(t, testrelease.Third)
	before := b.read(resolvConf)
	testutil.NoError(t, b.Install(t.Context(), Options{}))
	contains(t, b.said(), "installed already")
	testutil.Equal(t, b.read(resolvConf), before)
	b.write(resolvConf, corporate)
	wantError(t, b.Install(t.Context(), Options{}), "did not agree")
}

func TestDoctor_Standby(t *testing.T) {
	b := newBench(t)
	says := func(want string) {
		t.Helper()
		r, err := b.loadRecord()
		d, err := b.newDoctor(Options{}, asText, r, err)
		testutil.NoError(t, err)
		d.standby(t.Context())
		d.nameservers()
		var lines []string
		for _, f := range d.out {
			lines = append(lines, f.level+" "+f.text)
		}
		contains(t, strings.Join(lines, "\n"), want)
		testutil.Equal(t, strings.Contains(strings.Join(lines, "\n"), "rotate"), false)
	}
	applyPlan(t, b, Options{})
	underSystemd(b)
	says("warn the installation has no standby")
	applyPlan(t, b, Options{})
	says("ok   berth-standby.service answers while the agent does not\nok   /etc/resolv.conf asks only berth")
	b.remove(filepath.Dir(StandbySocket))
	says("FAIL berth-standby.service is not running")
	withAddrs(b)
	says("FAIL the loopback interface has lost 169.254.53.1")
}

func TestRecord_KeepsItsChoices(t *testing.T) {
	r, err := readRecord("testdata/choices/host-dns.json")
	testutil.NoError(t, err)
	testutil.Equal(t, *r.Choices == choices{Search: Last, Fallback: true, NoDocker: true, Bridge: testBridge}, true)
	testutil.Equal(t, r.DockerUpdated.Format(time.DateOnly), "2026-02-03")
}

func TestInstall_InAContainerThatCannotHaveTheAddress(t *testing.T) {
	for _, file := range [][2]string{
		{resolvConf, "nameserver 169.254.53.1\n"}, // the outer host's berth
		{resolvConf, "nameserver 127.0.0.11\n# ExtServers: [169.254.53.1]\n"},
		{"/proc/1/status", "CapBnd:\t00000000a82425fb\n"},
	} {
		b := newBench(t)
		underSystemd(b)
		b.write(file[0], file[1])
		applyPlan(t, b, Options{})
		b.gone(standbyUnit)
		contains(t, b.read(daemonJSON), testBridge.String())
	}
}

// withMacvlan gives the engine the container tv on a macvlan network.
func withMacvlan(b *bench) {
	b.runner.missing = []string{"dockerd"}
	for command, out := range map[string]string{
		"docker network ls": "1", "docker network inspect": `[{"Name": "lan", "Driver": "macvlan"}]`,
		"docker container ls": "1", "docker container inspect": `[{"Name": "/tv", "NetworkSettings": {"Networks": {"lan": {}}}}]`,
	} {
		b.runner.reply[command] = func([]string) (string, error) { return out, nil }
	}
}

func TestDoctor_AfterAMacvlanContainer(t *testing.T) {
	b := newBench(t)
	withMacvlan(b)
	d := &doctor{h: b.Host}
	d.containers(t.Context(), true)
	contains(t, fmt.Sprint(asFindings(d.out)), "these have no DNS: tv", "berth host install")
}
