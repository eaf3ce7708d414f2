package doctor

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func TestRestart_IsAskedForOnlyWhereContainersLackTheNames(t *testing.T) {
	const (
		own, site = "nameserver 127.0.0.1\nnameserver 169.254.53.1\n", "nameserver 10.9.9.9\n"
		stub      = "nameserver 127.0.0.53\n"
		updated   = `"installed": "2020-01-01T00:00:00Z", "docker_updated": "2020-03-01T00:00:00Z"`
	)
	for name, c := range map[string]struct {
		mode, conf, resolved, formerDNS, times string
		newLink, restart, unguarded            bool
	}{
		"a file":            {conf: own, unguarded: true},
		"fallback":          {conf: "nameserver 127.0.0.1\n" + site, restart: true, unguarded: true},
		"resolved":          {mode: hostdns.Resolved, conf: stub, resolved: own + site, unguarded: true},
		"resolved, link":    {mode: hostdns.Resolved, conf: stub, resolved: site + "nameserver 127.0.0.1\n", restart: true, unguarded: true},
		"resolved, later":   {mode: hostdns.Resolved, conf: stub, resolved: own + site, newLink: true, restart: true, unguarded: true},
		"mode docker":       {mode: hostdns.Docker, conf: site, restart: true},
		"an earlier dns":    {conf: own, formerDNS: `["10.9.9.9"]`, restart: true},
		"after 0.3.0":       {conf: own, times: updated + `, "docker_replaced": ["172.17.0.1"]`},
		"after --no-docker": {conf: own, times: updated, unguarded: true},
		"restarted":         {conf: own, times: `"installed": "2020-01-01T00:00:00Z"`},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosttest.New(t)
			hosttest.UnderSystemd(b)
			b.Write(hostdns.ResolvConfPath, c.conf)
			if c.newLink {
				b.Write(hostdns.ResolvedStub, c.conf)
				b.Link(hostdns.ResolvConfPath, hostdns.ResolvedStub)
			}
			b.Write(hostdns.ResolvedReal, c.resolved)
			b.Write(hostdns.DaemonJSON, `{"dns": ["169.254.53.1"]}`)
			b.Write(hostdns.RecordFile, `{"format_version": 1, "phase": "installed", "address": "127.0.0.1:53", "domain": "consul",
				"mode": "`+cmp.Or(c.mode, hostdns.ResolvConfFile)+`", `+cmp.Or(c.times, `"installed": "2020-03-01T00:00:00Z"`)+`,
				"changes": [{"path": "`+hostdns.StandbyUnit+`"}, {"path": "/etc/docker/daemon.json",
				"pointers": [{"pointer": "/dns", "before": `+cmp.Or(c.formerDNS, "null")+`, "after": ["169.254.53.1"]}]}]}`)
			b.Write(hostdns.DockerPIDFile, "1")
			testutil.NoError(t, os.Chtimes(b.Path(hostdns.DockerPIDFile), time.Time{}, time.Date(2020, 2, 1, 0, 0, 0, 0, time.UTC)))

			testutil.Equal(t, strings.Contains(ContainerAdvice(t.Context(), b.Host), "systemctl restart docker"), c.restart)
			isRestart := func(f problems.Finding) bool { return f.Kind == problems.KindDockerRestart }
			testutil.Equal(t, slices.ContainsFunc(Findings(b.Host, nil), isRestart), c.restart)
			why, _ := NewContainerResolver(b.Host, "consul").Unguarded(nil, nil, time.Now())
			testutil.Equal(t, why != "", c.unguarded)
		})
	}
}
