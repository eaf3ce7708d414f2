package install

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// killer ends the goroutine in place of a program, once the record is unfinished and so many programs have run.
type killer struct {
	*hosttest.FakeRunner
	h    *hostdns.Host
	left int
}

func (k *killer) Run(ctx context.Context, stdin string, argv ...string) (string, error) {
	if r, err := record.Load(k.h); err == nil && r.Phase == record.PhaseApplying {
		if k.left--; k.left < 0 {
			runtime.Goexit()
		}
	}
	return k.FakeRunner.Run(ctx, stdin, argv...)
}

// killedAt runs a command up to its nth program, and reports whether it has that many.
func killedAt(b *hosttest.Bench, n int, command func() error) bool {
	k := &killer{b.Programs, b.Host, n}
	b.Run = k
	var done sync.WaitGroup
	done.Go(func() { _ = command() })
	done.Wait()
	b.Run = b.Programs
	return k.left < 0
}

func TestResume_AfterAKillAtEachStep(t *testing.T) {
	for _, host := range []string{"dhclient", "resolved", "networkmanager", "openresolv"} {
		for _, what := range []string{"first", "again", "uninstall"} {
			t.Run(host+"/"+what, func(t *testing.T) {
				t.Parallel()
				for n := 0; ; n++ {
					b := hosttest.New(t)
					hosttest.Hosts[host](b)
					hosttest.UnderSystemd(b)
					want, wantErr := files(b), hostdns.ErrNotInstalled
					command := func() error { return Apply(t.Context(), b.Host, Options{Search: hostdns.Last, NoDocker: true}) }
					if what != "first" {
						applyPlan(t, b, Options{})
					}
					if what == "again" {
						want, wantErr = files(b), nil
					} else if what == "uninstall" {
						command = func() error { return Uninstall(t.Context(), b.Host, false, false) }
					}
					if !killedAt(b, n, command) {
						testutil.Equal(t, n > 3, true)
						return
					}
					r, err := Resume(b.Host)
					if !errors.Is(err, wantErr) || r != nil && (r.Phase != record.PhaseInstalled || record.Differences(b.Host, r) != nil) {
						t.Fatalf("after %d programs: %v, %+v", n, err, r)
					}
					sameFiles(t, files(b), want)
				}
			})
		}
	}
}

func TestResume_KeepsWhatOthersHaveWrittenSince(t *testing.T) {
	b := hosttest.New(t)
	hosttest.UnderSystemd(b)
	applyPlan(t, b, Options{})
	killedAt(b, 1, func() error { return Apply(t.Context(), b.Host, Options{Search: hostdns.Last}) })
	b.Write(hostdns.DaemonJSON, `{"debug": true}`)
	testutil.NoError(t, hosttest.ErrorOf(Resume(b.Host)))
	wantPhase(b, record.PhaseInstalled)
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), `{"debug": true}`)
}

// The command stands still, as after Ctrl-Z.
func TestResume_EndsAnUnconfirmedChange(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	before, watcher := files(b), otherTerminal(b)
	b.Out = cues{confirmPrompt: func() {
		testutil.NoError(t, hosttest.ErrorOf(Resume(watcher)))
		wantPhase(b, record.PhaseWaiting)
		watcher.Now = func() time.Time { return b.Time().Add(time.Hour) }
		testutil.NoError(t, hosttest.ErrorOf(Resume(watcher)))
	}}
	hosttest.WantError(t, installYes(b, Options{Search: hostdns.Last, Confirm: time.Minute}), "by another process")
	sameFiles(t, files(b), before)
}

func TestResume_FromTheFixture(t *testing.T) {
	const fixture = "../testdata/rollback/host-dns.json"
	r, err := readFixture(t, fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)
	b := hosttest.InstalledBy(t, "rollback")
	r, err = Resume(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, r.Phase+" "+r.Release, "installed 0.6.0")
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "search short.consul corp.example")
}

func TestReconcile_LeavesNothingForInstall(t *testing.T) {
	for _, commit := range testrelease.All {
		b := hosttest.InstalledBy(t, commit)
		hosttest.Hosts["dhclient"](b)
		testutil.NoError(t, Reconcile(t.Context(), b.Host))
		r, _ := record.Load(b.Host)
		testutil.Equal(t, Outdated(b.Host, r), false)
		testutil.NoError(t, installYes(b, Options{}))
		hosttest.Contains(t, b.Said(), "nothing needs repair")
	}
}

func TestReconcile_KeepsChoicesAndEdits(t *testing.T) {
	for _, edited := range []bool{true, false} {
		b := hosttest.New(t)
		if edited { // otherwise Docker has come after berth
			hosttest.OnBridge(b)
		}
		testutil.NoError(t, installYes(b, Options{Search: hostdns.Last, Alone: true}))
		hosttest.OnBridge(b)
		b.Write(hostdns.DaemonJSON, `{"dns": ["10.1.1.1"]}`)
		want := files(b)
		want[hostdns.DhclientHookFile] = dhclientHook
		hosttest.Hosts["dhclient"](b)
		testutil.NoError(t, Reconcile(t.Context(), b.Host))
		sameFiles(t, files(b), want)
		r, _ := record.Load(b.Host)
		testutil.Equal(t, r.Wrote(hostdns.DaemonJSON), edited)
	}
}

func TestReconcile_AFailureChangesNothing(t *testing.T) {
	b := hosttest.New(t)
	testutil.Equal(t, Reconcile(t.Context(), b.Host), hostdns.ErrNotInstalled)
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Hosts["dhclient"](b)
	before := files(b)
	getent := b.Programs.Reply["getent ahosts"]
	b.Programs.Reply["getent ahosts"] = func(argv []string) (string, error) {
		if b.Exists(hostdns.DhclientHookFile) {
			return "", os.ErrNotExist
		}
		return getent(argv)
	}
	b.Settle = time.Millisecond
	hosttest.WantError(t, Reconcile(t.Context(), b.Host), "the earlier installation stays")
	sameFiles(t, files(b), before)

	hosttest.UnderSystemd(b)
	applyPlan(t, b, Options{})
	delete(b.Programs.Reply, "systemctl show")
	hosttest.WantError(t, Reconcile(t.Context(), b.Host), "no agent runs")
	testutil.Equal(t, strings.Contains(fmt.Sprint(b.Programs.Ran), "systemctl stop"), false)
}

func TestReconcile_DespiteAnEarlierFault(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Hosts["dhclient"](b)
	b.Programs.Reply["getent ahosts"] = func([]string) (string, error) { return "", os.ErrNotExist }
	testutil.NoError(t, Reconcile(t.Context(), b.Host))
	testutil.Equal(t, b.Read(hostdns.DhclientHookFile), dhclientHook)
}

func TestPlanUpdate_RestartsResolvedOnlyForItsOwnFiles(t *testing.T) {
	b := hosttest.New(t)
	hosttest.HostResolved(b)
	applyPlan(t, b, Options{})
	hosttest.UnderSystemd(b)
	r, _ := record.Load(b.Host)
	p, err := planUpdate(t.Context(), b.Host, r)
	testutil.NoError(t, err)
	testutil.NoError(t, p.apply(t.Context(), nil))
	testutil.Equal(t, strings.Count(fmt.Sprint(b.Programs.Ran), "restart systemd-resolved"), 2) // it gets berth's own address

	b.Programs.Reply["systemctl show"] = func([]string) (string, error) {
		return "ExecStart={ path=/opt/berth ; }\nActiveState=active\n", nil
	}
	r, _ = record.Load(b.Host)
	p, err = planUpdate(t.Context(), b.Host, r)
	testutil.NoError(t, err)
	testutil.NoError(t, p.apply(t.Context(), nil))
	hosttest.Contains(t, b.Read(hostdns.WatchUnit), "/opt/berth")
	testutil.Equal(t, strings.Count(fmt.Sprint(b.Programs.Ran), "restart systemd-resolved"), 2)
}

func TestReconcile_BerthsOptionsDoNotBecomeTheHosts(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	b.Write(hostdns.ResolvConfPath, b.Read(hostdns.ResolvConfPath)+"options ndots:2\n")
	testutil.NoError(t, Reconcile(t.Context(), b.Host))
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "options edns0 ndots:2\n")
}

func TestInstall_TurnsTheLinkOff(t *testing.T) {
	b := hosttest.New(t)
	hosttest.HostResolved(b)
	applyPlan(t, b, Options{Link: true})
	applyPlan(t, b, Options{NoLink: true})
	b.Gone(hostdns.LinkUnit)
	hosttest.Contains(t, b.Read(hostdns.ResolvedDropIn), "DNS=127.0.0.1")
}

func TestReconcile_DoesNotReviveWhatWasRemovedByHand(t *testing.T) {
	b := hosttest.InstalledBy(t, testrelease.Fourth)
	b.Write(hostdns.ResolvConfPath, hosttest.Corporate)
	testutil.Equal(t, Reconcile(t.Context(), b.Host), hostdns.ErrNotInstalled)
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
}

func TestResume_EndsAnUnconfirmedChangeOnceTheClockHasGoneBack(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	watcher := otherTerminal(b)
	b.Out = cues{confirmPrompt: func() {
		testutil.NoError(t, os.Chtimes(b.Path(hostdns.StateCopy), time.Time{}, time.Now().AddDate(1, 0, 0)))
		testutil.NoError(t, hosttest.ErrorOf(Resume(watcher)))
	}}
	hosttest.WantError(t, installYes(b, Options{Search: hostdns.Last, Confirm: time.Second}), "by another process")
}

func TestReconcile_StaysBehindTailscaleWhileContainersAreUnknown(t *testing.T) {
	b, r := hosttest.New(t), &record.Record{Mode: hostdns.ResolvConf}
	hosttest.WithMacvlan(b)
	b.Write(hostdns.TailscaleRecord, "nameserver 100.100.100.100\n")
	b.Programs.Reply["docker container inspect"] = func([]string) (string, error) { return "[]\n", errors.New("timeout") }
	testutil.Equal(t, servedThroughTailscale(b.Host, r), "") // the engine is down
	b.Write(hostdns.DockerPIDFile, "1")
	hosttest.Contains(t, servedThroughTailscale(b.Host, r), "`docker inspect` fails")
}
