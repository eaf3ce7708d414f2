//go:build hosts

package hosts

import (
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestDevice follows docs/reference/devices.md on two clients, and calls the device from the server and its containers.
func TestDevice(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	nas := l.NewHost(7)
	hosts := l.Cluster(3)
	server, a, b := hosts[0], hosts[1], hosts[2]
	nas.KeepRunning("nas", "/shared/webapp -name nas 5000")
	page, j := l.ReadTutorial("docs/reference/devices.md"), l.NewJudge(server)

	j.CleanStep("registered")
	page.Run("domain add", server)
	for _, h := range []*lab.Host{a, b} {
		testutil.Equal(t, h.Sh(strings.Replace(page.Script("services register"), "10.0.0.7", nas.IP, 1)), "Registered service: nas")
	}
	page.Run("berth wait", server)
	server.Sh("berth history nas | grep 'registered.*root on host-2'")
	call := lab.Call{Name: "nas.example.com", Port: 5000, Want: "nas"}
	j.Send(j.Clients, call)
	j.ArriveAt(j.Clients, nas.IP)

	j.CleanStep("each host reboots")
	for _, h := range []*lab.Host{a, b} {
		h.Reboot()
		server.Await("berth instances nas | grep -c passing | grep -x 2")
		j.Arrive(j.Clients)
	}

	j.Step("the device stops")
	nas.Sh("systemctl stop nas")
	j.Fail(j.Clients, call, "nas is down")
	j.Send(j.Clients)
	page.Run("deregister", a, b)
	j.Quiet()
}
