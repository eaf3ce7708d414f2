//go:build hosts

package hosts

import (
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestHostInUse installs beside running containers, with Docker 20.10 and 26, which copy the host's servers differently.
func TestHostInUse(t *testing.T) {
	testutil.Long(t)
	const (
		newerDocker = "install /shared/dockerd /usr/sbin; " + startDocker + "\n"
		ownDNS      = `; mkdir -p /etc/docker; echo '{"dns": ["%[1]s"]}' >/etc/docker/daemon.json; ` + startDocker
	)
	cases := []struct {
		name, configure, flags string
		needsRestart           bool
	}{
		{name: "file-26", configure: newerDocker + plainResolvConf},
		{name: "resolved-20", configure: useResolved},
		{name: "resolved-26", configure: newerDocker + useResolved},
		{name: "fallback", configure: plainResolvConf, flags: "-fallback", needsRestart: true},
		{name: "earlier-dns", configure: plainResolvConf + ownDNS, needsRestart: true},
	}
	l := lab.New(t)
	l.BuildPackage()
	l.ShareCompose()
	l.ShareDockerd()
	buildLookups(l)
	company, _ := startSite(l, len(cases))
	for i, c := range cases {
		l.RunHost(i+1, c.name, func(l *lab.Lab, h *lab.Host) {
			const (
				idle      = " -d --init -v /usr:/usr:ro -v /shared:/shared glibc sleep infinity\n"
				processes = "docker inspect -f '{{.State.Pid}}' database proxy"
				stayDown  = "stay down until you start them: bridged, ci-app-1, database."
			)
			h.Sh("echo 127.0.0.1 localhost >/etc/hosts\n" + fmt.Sprintf(c.configure, company, company))
			h.Sh(lab.InstallCompose + "; docker compose -p ci -f /shared/runner.yaml up -d app\n" +
				"docker run --name bridged" + idle + "docker run --name database" + idle + "docker run --restart always --name proxy" + idle)
			before := h.Sh(processes)
			h.Sh(installPackage + "; berth init")

			printed := h.Sh("NO_COLOR=1 script -qec 'stty cols 160 rows 40; berth host install -yes " + c.flags + "' /dev/null </dev/null")
			l.T.Log(printed)
			h.Sh("berth services register -name web -port 80 -address " + webAddress + "; berth wait web")
			testutil.Equal(l.T, h.Sh(processes), before)
			if c.needsRestart {
				testutil.Equal(l.T, strings.Contains(printed, stayDown), true)
				h.Await("berth doctor | grep 'do not ask berth yet'")
				h.Sh(startDocker)
				testutil.Equal(l.T, h.Sh("docker ps --format '{{.Names}}'"), "proxy")
			} else {
				lines := strings.Split(printed, "\r\n")
				testutil.Equal(l.T, len(lines) <= 4, true)
				testutil.Equal(l.T, lines[2], "These containers get the cluster's names when you restart them: bridged, ci-app-1, database, proxy")
				h.Await(lab.Healthy)
				h.Sh("docker exec database getent hosts wiki")
			}
			h.Sh("docker restart -t 0 bridged ci-app-1; docker start database")
			requireBothKindsOfName(l.T, h, strings.Contains(printed, "need full names"))
			if !c.needsRestart {
				reportsProjectName(h)
				h.Sh(`berth host uninstall >log; cat log; systemctl stop berth; grep 'docker restart' log | sh
					for c in bridged ci-app-1 database; do docker exec $c getent hosts wiki.corp.example; done`)
				testutil.Equal(l.T, h.Sh(processes), before)
				return
			}
			h.Sh("for flag in -dry-run -yes; do berth host uninstall $flag >log; cat log; grep -F '" + stayDown + "' log; done")
		})
	}
}

func requireBothKindsOfName(t *testing.T, h *lab.Host, muslNeedsFullNames bool) {
	t.Helper()
	where, want := []string{"bridge", "compose"}, map[lookup][]string{}
	var names []string
	for _, r := range []record{{"web", webAddress}, {"web.service.consul", webAddress}, {"wiki.corp.example", "10.7.0.1"}} {
		names = append(names, r.name)
		for _, place := range where {
			for client := range lookupClients {
				want[lookup{place, client, r.name}] = []string{r.address}
			}
		}
	}
	if muslNeedsFullNames {
		delete(want, lookup{"compose", "musl", "web"})
	}
	compareLookups(t, "restarted containers", lookUpIn(h, where, names), want)
}

// reportsProjectName shows the risk that lasts until dockerd's next start, and that the doctor's remedy ends it.
func reportsProjectName(h *lab.Host) {
	up := func(settings string) (compose string) {
		service := `{image: glibc, init: true, command: sleep infinity, volumes: ["/usr:/usr:ro"]` + settings + "}"
		compose = project(h, "forum", "services: {app: "+service+", web: "+service+"}")
		h.Sh(compose + "up -d")
		return compose
	}
	const misled = "docker exec forum-app-1 getent ahostsv4 web | grep -F " + webAddress
	forum := up("")
	h.Await("berth doctor | grep -A4 'web can lead to another application' | grep -F 'dns: 169.254.53.1'")
	h.Sh(forum + "stop web; " + misled)
	up(", dns: 169.254.53.1")
	h.Await(lab.Healthy)
	h.Sh(forum + "stop web; ! " + misled)
	h.Sh(forum + "down")
}
