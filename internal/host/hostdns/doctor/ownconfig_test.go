package doctor

import (
	"fmt"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/testkit/testutil"
)

func TestDocker_TheAdministratorsFileIsNoProblem(t *testing.T) {
	for file, problems := range map[string]int{hostdns.DaemonJSON: 1, "/srv/dockerd.json": 0} {
		b := hosttest.New(t)
		hosttest.OnBridge(b)
		b.OnPort53()
		b.Write("/proc/1718/cmdline", "dockerd\x00--config-file="+file)
		b.Write(file, `{"dns": ["127.0.0.1", "192.0.2.1"]}`)
		d, err := newDoctor(b.Host, install.Options{}, asProblems, nil, nil)
		testutil.NoError(t, err)
		d.list = probe.DNSSockets(t.Context(), b.Host, 53, "consul")
		d.docker(t.Context())
		hosttest.Contains(t, fmt.Sprint(d.out), "leave only berth's address in dns of "+file)
		testutil.Equal(t, len(asFindings(d.out)), problems)
	}
}
