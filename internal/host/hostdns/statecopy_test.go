package hostdns

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"berth/internal/testkit/testutil"
)

func (b *bench) remove(names ...string) {
	for _, name := range names {
		testutil.NoError(b.t, os.RemoveAll(b.path(name)))
	}
}

var dataDir = filepath.Dir(stateFile)

func TestUninstall_WithoutTheDataDirectory(t *testing.T) {
	for host, prepare := range hosts {
		t.Run(host, func(t *testing.T) {
			b := newBench(t)
			prepare(b)
			r := &record{Changes: planned(t, b, Options{})}
			applyPlan(t, b, Options{})
			b.remove(dataDir)
			testutil.NoError(t, b.Uninstall(t.Context(), false, false))
			for _, c := range r.Changes {
				if now, _ := readEntry(b.path(c.Path)); c.Path != "" && !now.same(c.Before) {
					t.Errorf("%s was not restored", c.Path)
				}
			}
			b.gone(copyDir)
		})
	}
}

func TestUninstall_AReleaseHasInstalledOverItself(t *testing.T) {
	b := newBench(t)
	testutil.NoError(t, b.install(Options{}))
	testutil.NoError(t, os.Rename(b.path(dataDir), b.path(dataDir+".lost")))
	testutil.NoError(t, b.save(&record{Phase: phaseInstalled, Mode: ResolvConfFile})) // it found nothing to change
	b.remove(copyDir)
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	testutil.Equal(t, b.read(resolvConf), corporate)
}

func TestRecord_LostWithoutACopy(t *testing.T) {
	b := newBench(t)
	testutil.NoError(t, b.install(Options{}))
	b.remove(dataDir, copyDir)
	for _, err := range []error{b.Uninstall(t.Context(), false, false), b.install(Options{})} {
		contains(t, fmt.Sprint(err), "still resolves through berth", resolvConf)
	}
	testutil.Equal(t, errorOf(b.Doctor(t.Context(), Options{})) != nil, true)
	contains(t, b.said(), "[FAIL] this host still resolves through berth")
}

func TestRestoreState_OnlyWhileInstalled(t *testing.T) {
	b := newBench(t)
	testutil.NoError(t, b.install(Options{Alone: true}))
	b.remove(dataDir)
	testutil.NoError(t, b.RestoreState())
	contains(t, b.read(upstreamsFile), "nameserver 10.9.9.9\n")

	b.write(resolvConf, corporate) // as a release uninstalls
	b.remove(stateFile, upstreamsFile)
	testutil.NoError(t, b.RestoreState())
	b.gone(upstreamsFile)
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.read(resolvConf), "nameserver 127.0.0.1\n")
}

func TestInstall_AfterARepairByHand(t *testing.T) {
	b := newBench(t)
	testutil.NoError(t, b.install(Options{}))
	testutil.NoError(t, os.Rename(b.path(dataDir), b.path(dataDir+".lost")))
	b.write(resolvConf, marker+"\n"+corporate)
	testutil.NoError(t, b.install(Options{}))
	contains(t, b.read(resolvConf), "nameserver 127.0.0.1\n")
}
