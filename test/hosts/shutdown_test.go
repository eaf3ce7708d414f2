//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestShutdown shuts down each of two hosts while the other calls a service that runs on both. The only server has
// live-restore, so its containers get no stop signal from Docker. The client's exit at once at theirs.
func TestShutdown(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2, `if [ $(hostname) = host-1 ]; then
		mkdir -p /etc/docker; echo '{"live-restore": true}' >/etc/docker/daemon.json; systemctl restart docker
		fi`)
	server, client := hosts[0], hosts[1]
	server.Sh("docker info | grep 'Live Restore Enabled: true'")
	const check = "-l SERVICE_CHECK_HTTP=/health -l SERVICE_CHECK_INTERVAL=1s -l SERVICE_CHECK_TIMEOUT=10s"
	for _, h := range hosts {
		h.Sh(serve(h, "web", "web", 8080, check) + serve(h, "only-"+h.Name, "only-"+h.Name, 8081, check))
	}
	j := l.NewJudge(hosts...)
	whole := func() {
		for _, h := range hosts {
			h.Await("[ $(getent ahostsv4 web.service.consul | grep -c STREAM) = 2 ]")
			h.Await("getent hosts only-host-1.service.consul; getent hosts only-host-2.service.consul")
		}
		j.Quiet()
	}
	whole()

	j.CleanStep("only the agent stops")
	j.Send(j.ClientsOn(client), lab.Call{Name: "only-host-1.service.consul", Port: 8081, Want: "only-host-1"})
	for _, command := range []string{"restart berth", "stop berth", "start berth", "stop 'berth*'", "start berth"} {
		server.Sh("systemctl " + command)
		j.Arrive(j.ClientsOn(client))
	}
	j.Send(j.Clients)
	whole()

	for i, h := range hosts {
		callers := j.ClientsOn(hosts[1-i])
		j.CleanStep(h.Name + " powers off")
		j.Send(callers, webCalls...)
		j.Arrive(callers)
		h.ShutDown()
		j.Arrive(callers)

		j.CleanStep(h.Name + " boots")
		h.PowerOn()
		whole()
		j.Arrive(callers)
		j.Send(callers)
		order := h.Sh("journalctl -o cat | grep -oE 'the host shuts down,|Stopped berth-shutdown|Stopping docker.service' | tail -n 3")
		testutil.Equal(t, order, "the host shuts down,\nStopped berth-shutdown\nStopping docker.service")
	}
}
