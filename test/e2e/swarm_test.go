//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

const swarmStack = `
version: "3.8"
x-task: &task {image: berth-webapp, command: [-health, /sick, "8080"], networks: [back], stop_grace_period: 0s}
x-check: &check {SERVICE_CHECK_HTTP: /health, SERVICE_CHECK_INTERVAL: 1s}
services:
  api:
    <<: *task
    labels: {SERVICE_8080_NAME: api}
    deploy: {placement: {constraints: [node.role == worker]}}
  checked:
    <<: *task
    labels: {<<: *check, SERVICE_8080_NAME: checked}
    deploy: {placement: {constraints: [node.role == worker]}}
  closed:
    <<: *task
    networks: [closed]
    labels: {<<: *check, SERVICE_8080_NAME: closed}
    deploy: {placement: {constraints: [node.role == worker]}}
  deployed:
    <<: *task
    ports: ["7004:8080"]
    deploy: {mode: global, labels: {SERVICE_NAME: deployed}}
  late:
    <<: *task
    ports: ["7005:8080"]
    networks: []
    labels: {SERVICE_NAME: late}
    healthcheck: {test: [CMD, /webapp, -check, "http://127.0.0.1:8080/"], interval: 1s, retries: 600}
    command: [-delay, 1s, "8080"]
    deploy: {placement: {constraints: [node.role == worker]}}
networks:
  back: {attachable: true}
  closed: {internal: true}
`

// swarm is a manager and a worker, each with an agent of its own.
type swarm struct{ manager, worker labelEngine }

// No request goes through the routing mesh, which needs IPVS.
func TestSwarm(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	host := newLabelHost(t)
	if _, err := host.exec("ip", "link", "add", "probe", "type", "vxlan", "id", "1", "dstport", "4790"); err != nil {
		t.Skipf("overlay networks need VXLAN: %v", err)
	}
	start := func(h labelHost, addr string) labelEngine {
		e := labelEngine{h, dockertest.StartIn(t, h.netns, "--iptables=true")}
		h.startAgent(t, e.engine.Host(), addr, append(servesDNS(addr), "BERTH_REGISTRATOR_EXPLICIT=true")...)
		t.Cleanup(func() { _, _ = e.engine.TryDocker("swarm", "leave", "-f") }) // or it would replace removed tasks
		return e
	}
	s := swarm{start(host, "10.77.0.1"), start(host.other(), "10.77.0.2")}
	s.manager.docker(t, "swarm init --advertise-addr 10.77.0.1")
	s.worker.docker(t, "swarm join 10.77.0.1:2377 --token "+s.manager.docker(t, "swarm join-token -q worker"))
	s.manager.docker(t, "stack deploy --resolve-image never -c "+
		writeFile(t, filepath.Join(t.TempDir(), "stack.yml"), swarmStack)+" shop")
	s.manager.docker(t, "service create -d --no-resolve-image --name mesh -p 7003:8080 --replicas 4 "+
		"--stop-grace-period 0s --container-label SERVICE_8080_NAME=mesh --container-label SERVICE_CHECK_HTTP=/health "+
		"--container-label SERVICE_CHECK_INTERVAL=1s --replicas-max-per-node 2 "+dockertest.Image+" -health /sick 8080")
	t.Run("overlay", s.overlay)
	t.Run("overlay checks", s.overlayChecks)
	t.Run("ingress", s.ingress)
	t.Run("healthcheck", func(t *testing.T) { s.worker.wantInstances(t, "127.0.0.1", "late", "10.77.0.2:7005 passing") })
	t.Run("deploy.labels", s.deployLabels)
}

// task waits for a task of a service on this node, and returns the name of its container.
func (h labelEngine) task(t *testing.T, service string) (name string) {
	t.Helper()
	h.until(t, func() error {
		list := h.docker(t, "ps --format {{.Names}} -f label=com.docker.swarm.service.name="+service)
		if name, _, _ = strings.Cut(list, "\n"); name == "" {
			return fmt.Errorf("no task of %s runs", service)
		}
		return nil
	})
	return name
}

// Only the containers of an overlay get its addresses, and their requests arrive.
func (s swarm) overlay(t *testing.T) {
	h := s.worker
	h.firstAddress(t, "127.0.0.1", "api")
	h.serve(t, "plain", "--network shop_back --dns 10.77.0.2 -l SERVICE_ADDRESS_MODE=internal")
	h.run(t, "outside", "--dns 10.77.0.2")
	for _, name := range []string{"api", "plain"} {
		h.wantInstances(t, "127.0.0.1", name, h.firstAddress(t, "127.0.0.1", name)+" passing")
		request := " /webapp -check http://" + name + ".service.consul:8080/"
		h.until(t, func() error { _, err := h.engine.TryDocker(strings.Fields("exec plain" + request)...); return err })
		for range 5 {
			h.docker(t, "exec plain"+request)
		}
		out, _ := h.engine.TryDocker(strings.Fields("exec outside" + request)...)
		if !strings.Contains(out, "no such host") {
			t.Errorf("a container outside the overlay got an address of %s: %s", name, out)
		}
		out, _ = h.exec(berthBin(t), "resolve", "-dns-addr", "10.77.0.2:53", name+".service.consul")
		if strings.Contains(out, "10.0.") {
			t.Errorf("the host got an overlay address:\n%s", out)
		}
	}
	h.wantOutput(t, "explain plain", "only containers in the overlay network shop_back reach")
}

func (s swarm) overlayChecks(t *testing.T) {
	h := s.worker
	h.wantInstances(t, "127.0.0.1", "checked", h.firstAddress(t, "127.0.0.1", "checked")+" passing")
	h.wantOutput(t, "explain "+h.task(t, "shop_closed"), "use a HEALTHCHECK or SERVICE_CHECK_DOCKER")
}

// Both kinds of node register the published port, and a check fails with its own task alone.
func (s swarm) ingress(t *testing.T) {
	sick := writeFile(t, filepath.Join(t.TempDir(), "sick"), "")
	for addr, h := range map[string]labelEngine{"10.77.0.1:7003": s.manager, "10.77.0.2:7003": s.worker} {
		h.wantInstances(t, "127.0.0.1", "mesh", addr+" passing", addr+" passing")
		h.docker(t, "cp "+sick+" "+h.task(t, "mesh")+":/sick")
		h.wantInstances(t, "127.0.0.1", "mesh", addr+" critical", addr+" passing")
	}
}

func (s swarm) deployLabels(t *testing.T) {
	s.manager.wantInstances(t, "127.0.0.1", "deployed", "10.77.0.1:7004 passing")
	s.manager.wantOutput(t, "explain deployed.service.consul", "(use port 7004)")
	s.worker.wantOutput(t, "explain shop_deployed", "Try: SERVICE_NAME=shop_deployed ")
	s.worker.wantOutput(t, "explain "+s.worker.task(t, "shop_deployed"),
		"worker, whose engine does not show deploy.labels (--label): put SERVICE_ keys under `labels:`")
	s.manager.docker(t, "service update -d --no-resolve-image --label-add SERVICE_NAME=renamed shop_deployed")
	s.manager.wantInstances(t, "127.0.0.1", "renamed", "10.77.0.1:7004 passing")
}
