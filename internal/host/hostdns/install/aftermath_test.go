package install

import (
	"os"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

func TestUninstall_AsksForTheSmallestRestart(t *testing.T) {
	for _, c := range []struct {
		dockerStarted   time.Duration // after the installation
		installedBefore bool
		want            string
	}{
		{-time.Hour, false, "  docker restart new\n"}, {time.Hour, false, "systemctl restart docker"}, {-time.Hour, true, "systemctl restart docker"},
	} {
		b := hosttest.New(t)
		if hosttest.UnderSystemd(b); !c.installedBefore {
			hosttest.WithAddrs(b)
		}
		b.Write(hostdns.DockerPIDFile, "1")
		testutil.NoError(t, os.Chtimes(b.Path(hostdns.DockerPIDFile), time.Time{}, b.Now().Add(-time.Hour)))
		applyPlan(t, b, Options{})
		testutil.NoError(t, os.Chtimes(b.Path(hostdns.DockerPIDFile), time.Time{}, b.Now().Add(c.dockerStarted)))
		b.Programs.Missing = nil
		b.Programs.Reply["docker container"] = func([]string) (string, error) {
			return `[{"Name": "/old", "State": {"Pid": 1}}, {"Name": "/new", "State": {"Pid": 2, "StartedAt": "2027-01-01T00:00:00Z"}},
				{"Name": "/pinned", "HostConfig": {"Dns": ["169.254.53.1"]}}]`, nil
		}
		r, err := record.Load(b.Host)
		testutil.NoError(t, err)
		adviseOnContainers(t.Context(), b.Host, r)
		hosttest.Contains(t, b.Said(), c.want, "no DNS: pinned\n")
	}
}
