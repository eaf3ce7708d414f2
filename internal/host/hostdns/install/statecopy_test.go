package install

import (
	"os"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

func TestUninstall_WithoutTheDataDirectory(t *testing.T) {
	for host, prepare := range hosttest.Hosts {
		t.Run(host, func(t *testing.T) {
			b := hosttest.New(t)
			prepare(b)
			r := &record.Record{Changes: planned(t, b, Options{})}
			applyPlan(t, b, Options{})
			b.Remove(hosttest.DataDir)
			testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
			for _, c := range r.Changes {
				if now, _ := hostfile.Read(b.Path(c.Path)); c.Path != "" && !now.Same(c.Before) {
					t.Errorf("%s was not restored", c.Path)
				}
			}
			b.Gone(hostdns.CopyDir)
		})
	}
}

func TestUninstall_AReleaseHasInstalledOverItself(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	testutil.NoError(t, os.Rename(b.Path(hosttest.DataDir), b.Path(hosttest.DataDir+".lost")))
	testutil.NoError(t, record.Save(b.Host, &record.Record{Phase: record.PhaseInstalled, Mode: hostdns.ResolvConfFile})) // it found nothing to change
	b.Remove(hostdns.CopyDir)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
}

func TestRestoreState_OnlyWhileInstalled(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{Alone: true}))
	b.Remove(hosttest.DataDir)
	testutil.NoError(t, record.RestoreState(b.Host))
	hosttest.Contains(t, b.Read(hostdns.UpstreamsFile), "nameserver 10.9.9.9\n")

	b.Write(hostdns.ResolvConfPath, hosttest.Corporate) // as a release uninstalls
	b.Remove(hostdns.RecordFile, hostdns.UpstreamsFile)
	testutil.NoError(t, record.RestoreState(b.Host))
	b.Gone(hostdns.UpstreamsFile)
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\n")
}

func TestInstall_AfterARepairByHand(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	testutil.NoError(t, os.Rename(b.Path(hosttest.DataDir), b.Path(hosttest.DataDir+".lost")))
	b.Write(hostdns.ResolvConfPath, hostdns.Marker+"\n"+hosttest.Corporate)
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\n")
}
