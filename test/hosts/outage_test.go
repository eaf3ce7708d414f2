//go:build hosts

package hosts

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

const (
	// spread is the time in which a change on one host must reach the DNS of its neighbours.
	spread = 3 * time.Second
	// outageLimit bounds a wait for requests. It is short, so that a case that fails leaves time for the others.
	outageLimit = 20 * time.Second
)

var (
	webBySRV   = lab.Call{Name: "web.service.consul", Want: "web"}
	webByProxy = lab.Call{Name: "haproxy.service.consul", Port: 8000, Want: "web"}
	payCall    = lab.Call{Name: "pay.service.consul", Port: 8081, Want: "pay"}
	dbPrimary  = lab.Call{Name: "db.service.consul", Port: 8082, Want: "primary"}
	dbBackup   = lab.Call{Name: "db.service.consul", Port: 8082, Want: "backup"}
)

// outage is a cluster whose only server is off. Things change on the owner, and its neighbour sends the requests.
type outage struct {
	*lab.Judge
	server, owner, neighbour *lab.Host
	callers                  []*lab.Client // the neighbour's
}

// TestOutage changes the services of one client while the only server is off, and calls them from the other client.
func TestOutage(t *testing.T) {
	testutil.Long(t)
	o := startOutage(lab.New(t))
	o.Case("redeploy", outageLimit, o.underLoad(o.redeploy))
	o.Case("port taken over", outageLimit, o.underLoad(o.portTakenOver))
	o.Case("backup", outageLimit, o.underLoad(o.backup))
	o.Case("drain", outageLimit, o.underLoad(o.drain))
	o.Case("wait", outageLimit, o.wait)
	o.Case("reboot", outageLimit, o.reboot)
	o.Case("server returns", outageLimit, o.underLoad(o.serverReturns))
}

// serve is the command that starts a container, which responds with its name as an instance of a service.
func serve(h *lab.Host, name, service string, port int, flags ...string) string {
	return fmt.Sprintf("docker run -d --restart always --name %s -p %s:%d:8080 -v /shared:/shared -l SERVICE_8080_NAME=%s %s "+
		"--entrypoint /webapp webapp -name %[1]s -abrupt -health /shared/%[1]s.sick 8080\n",
		name, h.IP, port, service, strings.Join(flags, " "))
}

// startOutage gives the owner two replicas of web on random ports, and the neighbour their proxy. Both have an instance of
// pay. The owner has db's primary and the only instance of solo, and the neighbour has db's backup.
func startOutage(l *lab.Lab) *outage {
	hosts := l.Cluster(3, exampleImage)
	server, owner, neighbour := hosts[0], hosts[1], hosts[2]
	lab.Must(l.T, "go", "build", "-o", filepath.Join(l.Shared, "load"), "./test/load")
	l.GiveImage("haproxy", "haproxy:2.8", neighbour)
	recipe := l.ReadTutorial("docs/proxies.md#haproxy")
	owner.Sh(strings.Replace(recipe.Script("mkdir -p ~/web"), "-drain 6s", "-abrupt", 1))
	recipe.Run("cp -r", neighbour)
	owner.Sh(serve(owner, "pay", "pay", 8081) + serve(owner, "solo", "solo", 8083) +
		serve(owner, "primary", "db", 8082, "-l SERVICE_CHECK_HTTP=/health -l SERVICE_CHECK_INTERVAL=1s -l SERVICE_CHECK_TIMEOUT=10s"))
	neighbour.Sh(serve(neighbour, "pay", "pay", 8081) + serve(neighbour, "backup", "db", 8082, "-l SERVICE_DNS_BACKUP=true"))
	neighbour.Sh("for name in web pay db; do berth wait -count 2 $name.service.consul; done; berth wait solo.service.consul")
	recipe.Look("curl", neighbour)

	j := l.NewJudge(owner, neighbour)
	o := &outage{j, server, owner, neighbour, j.ClientsOn(neighbour)}
	j.CleanStep("the server loses power")
	j.Send(o.callers, webBySRV, webByProxy, payCall, dbPrimary)
	j.Arrive(o.callers)
	server.PowerOff()
	for _, h := range j.Hosts {
		h.Await("berth members -status failed | grep " + server.Name)
	}
	j.Arrive(o.callers)
	return o
}

// underLoad runs a case while the neighbour's shell and a container there send GET and POST requests to the proxy, which
// does not retry a POST. None may be lost.
func (o *outage) underLoad(test func()) func() {
	const load = "/shared/load -rate 25 -timeout 10s -post http://haproxy.service.consul:8000/"
	return func() {
		o.neighbour.Sh(`rm -f load.log; systemd-run --collect -u load -p StandardOutput=file:/root/load.log ` + load + `
			docker run -d --name load -v /shared:/shared glibc ` + load)
		defer func() {
			summary := o.neighbour.Sh(`systemctl stop load; docker stop -t 20 load >/dev/null
				{ cat load.log; docker logs load; } | grep -E '^(failed|requests sent)'; docker rm load >/dev/null`)
			o.T.Log("from the shell, then from the container:\n" + summary)
			if len(regexp.MustCompile(`requests sent [1-9]\d*, failed 0,`).FindAllString(summary, -1)) != 2 {
				o.T.Error("requests to the proxy were lost")
			}
		}()
		o.neighbour.Await("grep sent load.log; docker logs load | grep sent")
		test()
	}
}

// should runs a script that has to succeed. If it does not, the case goes on, and shows what becomes of the requests.
func (o *outage) should(h *lab.Host, script string) {
	o.T.Helper()
	if _, err := h.Try(script); err != nil {
		o.T.Error(err)
	}
}

func (o *outage) redeploy() {
	o.CleanStep("redeploy.sh")
	o.Send(o.callers, webBySRV, webByProxy)
	o.Arrive(o.callers)
	o.should(o.owner, `cd web; old=$(docker compose ps -q web)
		timeout 40 sh /usr/share/doc/berth/compose/redeploy.sh web
		[ $(docker compose ps -q web | grep -cvxF "$old") = 2 ]`)
	o.Arrive(o.callers)
}

// portTakenOver starts the other application only when the time for the news is over, so no request may reach it.
func (o *outage) portTakenOver() {
	o.Step("instances are removed")
	o.Send(o.callers, payCall)
	o.Arrive(o.callers)
	o.owner.Sh("docker rm -f pay solo")
	time.Sleep(spread)

	o.CleanStep("another application has the port")
	o.should(o.neighbour, "! getent hosts solo.service.consul")
	o.owner.Sh(serve(o.owner, "blog", "blog", payCall.Port))
	o.owner.Await(fmt.Sprintf("curl -f http://%s:%d", o.owner.IP, payCall.Port))
	o.Arrive(o.callers)
}

func (o *outage) backup() {
	o.CleanStep("the primary is healthy")
	o.Send(o.callers, dbPrimary)
	o.Arrive(o.callers)
	o.Send(o.callers)
	o.owner.Sh("touch /shared/primary.sick")
	o.owner.Await("getent hosts db.service.consul | grep -w " + o.neighbour.IP) // its own agent knows
	time.Sleep(spread)

	o.CleanStep("the primary fails its check")
	o.Send(o.callers, dbBackup)
	o.Arrive(o.callers)
}

func (o *outage) drain() {
	replicas := func(n int) string {
		return fmt.Sprintf("berth resolve web.service.consul SRV; [ $(berth resolve web.service.consul SRV | grep -cw SRV) = %d ]", n)
	}
	const first = " $(cd web; docker compose ps -q web | head -n 1)"
	o.CleanStep("berth drain")
	o.Send(o.callers, webBySRV, webByProxy)
	o.should(o.neighbour, replicas(2))
	o.should(o.owner, "timeout 20 berth drain -yes -wait -timeout 10s"+first)
	o.should(o.neighbour, replicas(1)) // at the first try
	o.Arrive(o.callers)
	o.should(o.owner, "timeout 20 berth drain -end"+first)
	o.should(o.neighbour, "berth wait -timeout 10s -count 2 web.service.consul; "+replicas(2))
}

func (o *outage) wait() {
	o.CleanStep("berth wait")
	o.owner.Sh(serve(o.owner, "news", "news", 8084, "-l SERVICE_CHECK_HTTP=/health"))
	o.should(o.owner, "berth wait -timeout 10s news")
	o.should(o.neighbour, "berth wait -timeout 10s news.service.consul")
	o.Send(o.callers, lab.Call{Name: "news.service.consul", Port: 8084, Want: "news"})
	o.Arrive(o.callers)
}

// The services that start around the reboot: the neighbour's before and after it, and the owner's after it.
var (
	earlyCall = lab.Call{Name: "early.service.consul", Port: 8085, Want: "early"}
	lateCall  = lab.Call{Name: "late.service.consul", Port: 8086, Want: "late"}
	freshCall = lab.Call{Name: "fresh.service.consul", Port: 8087, Want: "fresh"}
)

// reboot also gives the replicas of web other ports than they got in the redeploy.
func (o *outage) reboot() {
	o.Step("a client reboots")
	o.neighbour.Sh(serve(o.neighbour, "early", "early", earlyCall.Port))
	o.owner.Reboot()
	o.owner.Sh(serve(o.owner, "fresh", "fresh", freshCall.Port))
	o.neighbour.Sh(serve(o.neighbour, "late", "late", lateCall.Port))
	o.Send(o.callers, webBySRV, webByProxy, freshCall)
	o.Send(o.ClientsOn(o.owner), earlyCall, lateCall)
	o.Arrive(o.Clients)
}

// serverReturns calls the names that the earlier cases have changed, about which the server's catalog is wrong.
func (o *outage) serverReturns() {
	o.CleanStep("the server returns")
	o.Send(o.callers, webBySRV, webByProxy, payCall, dbBackup, freshCall)
	o.Send(o.ClientsOn(o.owner), earlyCall, lateCall)
	o.server.PowerOn()
	for _, h := range o.Hosts {
		h.Await("berth health")
	}
	o.server.Await(`for name in fresh early late; do getent hosts $name.service.consul; done
		getent hosts db.service.consul | grep -w ` + o.neighbour.IP + `
		! getent hosts solo.service.consul`)
	time.Sleep(spread) // in which the clients go back to the catalog
	o.Arrive(o.Clients)
}
