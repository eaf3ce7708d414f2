//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// servesDNS makes the agent of a labelHost answer at port 53 of addr.
func servesDNS(addr string) []string {
	return []string{"BERTH_PORTS_DNS=53", "BERTH_ADDRESSES_DNS=" + addr}
}

// instances returns those of a service at the agent api as "address:port status", sorted.
func (h labelHost) instances(api, name string) ([]string, error) {
	body, err := h.get("http://" + api + ":8500/v1/health/service/" + name)
	if err != nil {
		return nil, err
	}
	var entries []struct {
		Service berth.ServiceAddress
		Checks  []*berth.Check
	}
	err = json.Unmarshal([]byte(body), &entries)
	var out []string
	for _, e := range entries {
		addr := net.JoinHostPort(e.Service.Address, fmt.Sprint(e.Service.Port))
		out = append(out, addr+" "+berth.WorstStatus(e.Checks))
	}
	slices.Sort(out)
	return out, err
}

// wantInstances waits until a service has exactly these instances, in the form of instances.
func (h labelHost) wantInstances(t *testing.T, api, name string, want ...string) {
	t.Helper()
	h.until(t, func() error {
		got, err := h.instances(api, name)
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("service %s has %q, want %q", name, got, want)
		}
		return err
	})
}

// firstAddress waits until a service has an instance, and returns its address and port.
func (h labelHost) firstAddress(t *testing.T, api, name string) (addr string) {
	t.Helper()
	h.until(t, func() error {
		got, err := h.instances(api, name)
		if len(got) == 0 {
			return fmt.Errorf("service %s has no instance: %v", name, err)
		}
		addr, _, _ = strings.Cut(got[0], " ")
		return nil
	})
	return addr
}

// wantArrival sends requests to addr, all of which must reach the container with that name.
func (h labelHost) wantArrival(t *testing.T, addr, name string) {
	t.Helper()
	const sent = 5
	// A container is registered a moment before its program listens.
	_, _ = h.exec("curl", "-s", "-m", "5", "--noproxy", "*", "--retry", "3", "--retry-all-errors", "http://"+addr)
	failed, misdirected := 0, 0
	for range sent {
		if body, err := h.get("http://" + addr); err != nil {
			failed++
		} else if strings.TrimSpace(body) != name {
			misdirected++
		}
	}
	if failed+misdirected > 0 {
		t.Fatalf("%d requests to %s: %d failed, %d misdirected", sent, addr, failed, misdirected)
	}
}

// wantNoneThatFails fails if a service is registered at an address from which this host gets no response.
func (h labelHost) wantNoneThatFails(t *testing.T, api, name string) {
	t.Helper()
	got, err := h.instances(api, name)
	testutil.NoError(t, err)
	for _, instance := range got {
		addr, _, _ := strings.Cut(instance, " ")
		h.wantArrival(t, addr, name)
	}
}

// serve starts a container that responds with its name on port 8080, and registers that name.
func (h labelEngine) serve(t *testing.T, name, options string) {
	t.Helper()
	h.docker(t, "run -d --name "+name+" -l SERVICE_8080_NAME="+name+" "+options+" "+dockertest.Image+
		" -name "+name+" 8080")
}

// berthContainer is the part of a docker run that starts berth as its image does, with the engine's socket.
func berthContainer(t *testing.T, engine string) string {
	marker := writeFile(t, filepath.Join(t.TempDir(), "marker"), "default")
	return fmt.Sprintf("-v %s:/berth:ro -v %s:/.berth-image -v %s:/var/run/docker.sock --tmpfs /tmp "+
		"--entrypoint /berth %s", berthBin(t), marker, strings.TrimPrefix(engine, "unix://"), dockertest.Image)
}

// says waits until the output of a docker command, which may fail, has text.
func (h labelEngine) says(t *testing.T, args, text string) {
	t.Helper()
	h.until(t, func() error {
		out, _ := h.engine.TryDocker(strings.Fields(args)...)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return fmt.Errorf("docker %s lacks %q:\n%s", args, text, out)
		}
		return nil
	})
}

func TestReach_Docker(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	host := newLabelHost(t)
	h := labelEngine{host, dockertest.StartIn(t, host.netns, "--iptables=true")}
	h.docker(t, "network create --subnet 10.80.0.0/24 stack")
	t.Run("bridged registrator", h.bridgedRegistrator)
	t.Run("bridged agent", h.bridgedAgent)
	h.startAgent(t, h.engine.Host(), "10.77.0.1", servesDNS("10.77.0.1")...)
	t.Run("bindings", h.bindings)
	t.Run("networks", h.widestNetwork)
	t.Run("srv", h.srvOfHosts)
}

// The registrator's own address in a Compose network does not have the host's ports.
func (h labelEngine) bridgedRegistrator(t *testing.T) {
	const consul = "10.80.0.53"
	run := "run -d --network stack --name "
	t.Cleanup(func() { h.docker(t, "rm -f consul registrator") })
	h.docker(t, run+"consul --ip "+consul+" "+berthContainer(t, h.engine.Host())+
		" agent -dev -client 0.0.0.0 -docker off")
	h.serve(t, "web", "--network stack -p 7100:8080")
	h.serve(t, "bound", "--network stack -p 10.77.0.1:7101:8080")
	registrator := run + "registrator " + berthContainer(t, h.engine.Host()) + " registrator consul://consul:8500"
	h.docker(t, registrator)
	h.other().wantArrival(t, h.firstAddress(t, consul, "bound"), "bound")
	h.wantNoneThatFails(t, consul, "web")
	h.says(t, "logs registrator", "give it the host's address with -ip")
	h.says(t, "exec registrator /berth health", "give it the host's address with -ip")

	h.docker(t, "rm -f registrator")
	h.docker(t, registrator+" -ip 10.77.0.1")
	h.other().wantArrival(t, h.firstAddress(t, consul, "web"), "web")
	h.says(t, "exec registrator /berth health", "healthy: Docker and the agent answer")
}

// An agent that advertises its container's address serves that network, and nothing else.
func (h labelEngine) bridgedAgent(t *testing.T) {
	const agent = "10.80.0.54"
	t.Cleanup(func() { h.docker(t, "rm -f agent") })
	h.serve(t, "near", "--network stack -p 7102:8080 -l SERVICE_CHECK_HTTP=/health -l SERVICE_CHECK_INTERVAL=1s")
	h.serve(t, "far", "-p 7103:8080")
	h.docker(t, "run -d --network stack --name agent --ip "+agent+" "+berthContainer(t, h.engine.Host())+
		" agent -dev -client 0.0.0.0 -bind "+agent)
	near := h.firstAddress(t, agent, "near")
	h.wantArrival(t, near, "near")
	h.wantInstances(t, agent, "near", near+" passing")
	h.wantNoneThatFails(t, agent, "far")
	h.says(t, "exec agent /berth doctor", "Container far is not registered as far")
	h.says(t, "exec agent /berth explain far", "give it the host's address with -advertise")
	h.docker(t, "network connect stack far")
	h.wantArrival(t, h.firstAddress(t, agent, "far"), "far")
}

func (h labelEngine) bindings(t *testing.T) {
	h.docker(t, "network create --subnet 10.70.0.0/24 low")
	// The order in which Docker lists bindings depends on its version.
	h.serve(t, "first", "-p 10.70.0.1:7110:8080 -p 10.77.0.1:7110:8080")
	h.serve(t, "last", "-p 10.77.0.1:7112:8080 -p 10.70.0.1:7112:8080")
	h.serve(t, "all", "-p 10.70.0.1:7113:8080 -p 7114:8080")
	for _, name := range []string{"first", "last", "all"} {
		t.Run(name, func(t *testing.T) { h.other().wantArrival(t, h.firstAddress(t, "127.0.0.1", name), name) })
	}
	h.serve(t, "only", "-p 10.70.0.1:7111:8080")
	h.wantOutput(t, "explain only", "10.70.0.1 is the address of a Docker bridge")
}

func (h labelEngine) widestNetwork(t *testing.T) {
	h.docker(t, "network create -d macvlan -o parent=eth0 --subnet 10.77.0.0/24 --gateway 10.77.0.254 lan")
	h.docker(t, "create --name both --network stack -l SERVICE_8080_NAME=both -l SERVICE_ADDRESS_MODE=internal "+
		"-l SERVICE_CHECK_TCP=8080 -l SERVICE_CHECK_2_HTTP=/health -l SERVICE_CHECK_INTERVAL=1s "+
		"-l SERVICE_CHECK_2_INTERVAL=1s "+dockertest.Image+" -name both 8080")
	h.docker(t, "network connect --ip 10.77.0.9 lan both")
	h.docker(t, "start both")
	h.other().wantArrival(t, h.firstAddress(t, "127.0.0.1", "both"), "both")
	h.wantInstances(t, "127.0.0.1", "both", "10.77.0.9:8080 passing") // checked through the bridge
	for _, host := range []labelHost{h.labelHost, h.other()} {        // each gets an address that it reaches
		out, err := host.exec(berthBin(t), "resolve", "-dns-addr", "10.77.0.1:53", "both.service.consul")
		testutil.NoError(t, err)
		words := strings.Fields(out)
		host.wantArrival(t, words[len(words)-1]+":8080", "both")
	}
}

// apt asks for _https._tcp.NAME before it connects, and uses the port of the response.
func (h labelEngine) srvOfHosts(t *testing.T) {
	h.docker(t, "run -d -p 80:80 -p 443:443 -l SERVICE_NAME=repo -l SERVICE_HOSTS=repo.lan "+dockertest.Image+
		" -name repo 80 443")
	h.docker(t, "run -d -p 7120:443 -l SERVICE_NAME=tls -l SERVICE_HOSTS=tls.lan "+dockertest.Image+" 443")
	const resolve = "resolve -dns-addr 10.77.0.1:53 "
	h.wantOutput(t, resolve+"tls.lan A", "10.77.0.1")
	h.wantOutput(t, resolve+"_https._tcp.tls.lan SRV", " 7120 ")
	h.wantOutput(t, resolve+"_http._tcp.repo.lan SRV", " 80 ")
	for _, name := range []string{"_https._tcp.repo.lan", "_ldap._tcp.repo.lan", "_http._tcp.tls.lan"} {
		out, _ := h.exec(append([]string{berthBin(t)}, strings.Fields(resolve+name+" SRV")...)...)
		if !strings.Contains(out, "has no record of type SRV") {
			t.Errorf("%s is not NODATA:\n%s", name, out)
		}
	}
	h.other().wantArrival(t, "10.77.0.1:443", "repo") // where a client without a record goes
}
