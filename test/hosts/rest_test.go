//go:build hosts && linux

package hosts

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"text/tabwriter"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

var restFor = flag.Duration("rest", 0, "how long TestFigures_Rest measures each phase")

// restRoles are the hosts of each cluster. The first three are servers.
var restRoles = []string{"first server", "second server", "third server", "client with containers", "other client"}

const (
	restServers  = 3
	restWorkload = 3 // the index of the host with the containers
	restWarmUp   = 3 * time.Minute

	// checkedContainer takes a name, a port of the host, the image and its command. Consul has no registrator.
	checkedContainer = `run() {
		name=$1 port=$2; shift 2
		docker run -d --restart always --name $name -p $port:8080 -v /usr:/usr:ro -v /shared/webapp:/app:ro --tmpfs /tmp \
			-l SERVICE_8080_NAME=$name -l SERVICE_8080_CHECK_HTTP=/health -l SERVICE_8080_CHECK_INTERVAL=5s "$@"
		[ ! -e /usr/local/bin/consul ] || curl -fsS -X PUT 127.0.0.1:8500/v1/agent/service/register \
			-d '{"Name":"'$name'","Port":'$port',"Check":{"HTTP":"http://127.0.0.1:'$port'/health","Interval":"5s"}}'
	}; `
	steadyContainers = checkedContainer + `for i in $(seq 20); do run web$i $((9000 + i)) webapp; done`
	faultyContainers = checkedContainer + `
		run crashing 9100 glibc sh -c 'timeout 14 /app 8080; exit 1'
		run flapping 9101 glibc sh -c '/app -health /tmp/ill 8080 & while sleep 10; do rm /tmp/ill || touch /tmp/ill; done'`
)

// TestFigures_Rest prints what whole hosts cost, for `make bench-rest`. All clusters run at the same time.
func TestFigures_Rest(t *testing.T) {
	testutil.Long(t)
	if *restFor == 0 {
		t.Skip("a benchmark: run make bench-rest")
	}
	l := lab.New(t)
	l.BuildPackage()
	var all []*meter
	var workloads []*lab.Host
	start := func(program string) (hosts []*lab.Host) {
		for _, role := range restRoles {
			m := newMeter(l, len(all)+1, program+"\t"+role)
			all, hosts = append(all, m), append(hosts, m.host)
		}
		workloads = append(workloads, hosts[restWorkload])
		return hosts
	}
	initBerth(l, start("last release"), l.BuildRelease(testrelease.Last))
	initBerth(l, start("this build"), "/shared/berth_*.deb")
	if consul := os.Getenv("CONSUL"); consul != "" {
		lab.Must(t, "cp", consul, filepath.Join(l.Shared, "consul"))
		startConsul(start("Consul"), workloads[0].Sh("berth keygen"))
	}
	for _, h := range workloads {
		h.ImportImages()
	}
	for _, phase := range [][2]string{{"idle", steadyContainers}, {"crash loop", faultyContainers}} {
		for _, h := range workloads {
			h.Sh(phase[1])
			h.Await("curl -fs 127.0.0.1:8500/v1/health/service/web20?passing | grep web20 || berth wait web20")
		}
		time.Sleep(restWarmUp)
		for _, m := range all {
			m.begin()
		}
		time.Sleep(*restFor)
		table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		text := "\n" + phase[0] + "\thost\t" + meterColumns + "\n"
		for _, m := range all {
			text += m.end() + "\n"
		}
		_, err := table.Write([]byte(text))
		testutil.NoError(t, err)
		testutil.NoError(t, table.Flush())
	}
}

func initBerth(l *lab.Lab, hosts []*lab.Host, deb string) {
	install := "apt-get install -y " + deb + "; berth init -yes"
	join := install + " -join " + l.JoinToken(hosts[0].Sh(install))
	for _, h := range hosts[1:restServers] {
		h.Sh(join + " -server")
	}
	for _, h := range hosts[restServers:] {
		h.Sh(join)
	}
}

func startConsul(hosts []*lab.Host, key string) {
	for i, h := range hosts {
		args := fmt.Sprintf("-bind %s -retry-join %s -encrypt %s", h.IP, hosts[0].IP, key)
		if i < restServers {
			args += fmt.Sprint(" -server -bootstrap-expect ", restServers)
		}
		h.Sh("cp /shared/consul /usr/local/bin")
		h.KeepRunning("consul", "/usr/local/bin/consul agent -hcl disable_update_check=true -data-dir /var/lib/berth "+args)
	}
	hosts[restWorkload].Await("consul operator raft list-peers")
}
