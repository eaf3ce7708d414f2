package registrator_test

import (
	"net/netip"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// These are shortened responses of Docker 26.1.
const (
	emptyIngress = `{"Name": "ingress", "Driver": "overlay", "Ingress": true}`
	usedIngress  = `{"Name": "ingress", "Driver": "overlay", "Ingress": true,
		"Services": {"web": {"VIP": "10.0.0.4", "Ports": ["Target: 8080, Publish: 7003"]}}}`
	webService = `{"Spec": {"Labels": {"SERVICE_NAME": "shop"}}, "Endpoint": {"Ports": [
		{"Protocol": "tcp", "TargetPort": 8080, "PublishedPort": 7003, "PublishMode": "ingress"}]}}`
)

func (h *harness) task(health string) string {
	return h.eng.Run(enginetest.Container{Name: "task", Health: health,
		Labels: map[string]string{"com.docker.swarm.task.id": "1", "com.docker.swarm.service.id": "s",
			"com.docker.swarm.service.name": "web"},
		Networks: map[string]enginetest.Network{"ingress": {ID: "i", IP: "10.0.0.5"}}})
}

// wantTask compares the task's service and address, or else its reason, after the registrator has had time d.
func (h *harness) wantTask(d time.Duration, want string) {
	h.t.Helper()
	h.pass(d)
	report := h.explain("task")
	got := report.Reason
	for _, p := range report.Ports {
		got += p.Service + " " + p.Address
	}
	testutil.Equal(h.t, got, want)
}

// The load balancer learns of a task after the last event about it, and forgets it before the task has ended.
func TestSwarm_IngressPortsComeLate(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		h.eng.SetResponse("/networks/i", emptyIngress)
		id := h.task("starting")
		h.wantTask(time.Minute, "starting")
		h.eng.SetHealth(id, "healthy", "")
		h.pass(50 * time.Millisecond)
		h.eng.SetResponse("/networks/i", usedIngress)
		h.wantTask(time.Second, "web 192.0.2.10:7003")
		h.eng.SetResponse("/networks/i", emptyIngress)
		h.wantTask(10*time.Minute, "web 192.0.2.10:7003")
	})
}

// A manager without a quorum shows no services, and its tasks run on.
func TestSwarm_ServiceOutlastsTheQuorum(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		h.eng.SetResponse("/services/s", webService)
		h.task("")
		h.wantTask(time.Second, "shop 192.0.2.10:7003")
		h.eng.SetResponse("/services/s", "")
		h.wantTask(10*time.Minute, "shop 192.0.2.10:7003")
	})
}

// Clients of other nodes that reach an agent through its overlay are in that overlay.
func TestSwarm_AgentInAnOverlay(t *testing.T) {
	const self = "5e1f"
	bubble(t, nil, func(c *registrator.Config) { c.Container = self }, func(t *testing.T, h *harness) {
		h.eng.SetResponse("/networks/o", `{"Driver": "overlay"}`)
		h.eng.Run(enginetest.Container{ID: self, Name: "berth",
			Networks: map[string]enginetest.Network{"back": {ID: "o", IP: "10.0.1.53", PrefixLen: 24}}})
		h.pass(time.Second)
		testutil.Equal(t, h.reg.Networks(netip.MustParseAddr("10.0.1.9")), "o")
		testutil.Equal(t, h.reg.Networks(netip.MustParseAddr("10.0.2.9")), "")
	})
}
