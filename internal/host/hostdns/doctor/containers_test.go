package doctor

import (
	"fmt"
	"os"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

func TestDocker_AwaitsRestart(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	start := func(afterInstall time.Duration) {
		b.Write(hostdns.DockerPIDFile, "1")
		testutil.NoError(t, os.Chtimes(b.Path(hostdns.DockerPIDFile), time.Time{}, b.Now().Add(afterInstall)))
	}
	start(-time.Hour)
	testutil.Equal(t, DockerAwaitsRestart(b.Host), false)
	testutil.NoError(t, installYes(b, install.Options{Mode: hostdns.Docker}))
	testutil.Equal(t, DockerAwaitsRestart(b.Host), true)
	start(time.Second)
	testutil.Equal(t, DockerAwaitsRestart(b.Host), false)

	// daemon.json has named berth all along.
	testutil.NoError(t, install.Uninstall(t.Context(), b.Host, false, false))
	b.Write(hostdns.DaemonJSON, `{"dns":["127.0.0.1"]}`)
	start(-time.Hour)
	testutil.NoError(t, installYes(b, install.Options{Mode: hostdns.Docker}))
	testutil.Equal(t, DockerAwaitsRestart(b.Host), false)
}

func TestDoctor_AfterAMacvlanContainer(t *testing.T) {
	b := hosttest.New(t)
	hosttest.WithMacvlan(b)
	d := &doctor{h: b.Host}
	d.containers(t.Context(), true)
	hosttest.Contains(t, fmt.Sprint(asFindings(d.out)), "these have no DNS: tv", "berth host install")
}

func TestDocker_AwaitsRestartWhateverTheClockSaid(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	start := func(at time.Time) {
		b.Write(hostdns.DockerPIDFile, "1")
		testutil.NoError(t, os.Chtimes(b.Path(hostdns.DockerPIDFile), time.Time{}, at))
	}
	start(b.Now().Add(2 * time.Hour))
	testutil.NoError(t, installYes(b, install.Options{Mode: hostdns.Docker}))
	testutil.Equal(t, DockerAwaitsRestart(b.Host), true)
	start(time.Unix(20, 0))
	testutil.Equal(t, DockerAwaitsRestart(b.Host), false)

	r, err := record.Load(b.Host)
	testutil.NoError(t, err)
	r.DockerdAtInstall = nil // as earlier releases write it
	testutil.NoError(t, record.Save(b.Host, r))
	for uptime, want := range map[string]bool{"60.00 1.00": false, "4000000000.00 1.00": true} {
		b.Write("/proc/uptime", uptime)
		testutil.Equal(t, DockerAwaitsRestart(b.Host), want)
	}
}
