//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// labelEngine is a labelHost with Docker.
type labelEngine struct {
	labelHost
	engine *dockertest.Engine
}

func (h labelEngine) docker(t *testing.T, args string) string {
	t.Helper()
	out, err := h.engine.TryDocker(strings.Fields(args)...)
	if err != nil {
		t.Fatalf("docker %s: %v\n%s", args, err, out)
	}
	return out
}

// run starts a container that serves port 8080, and goes on serving after a stop signal.
func (h labelEngine) run(t *testing.T, name, options string) {
	t.Helper()
	h.docker(t, "run -d --name "+name+" "+options+" "+dockertest.Image+" -drain 1h 8080")
}

// published is the host's address for port 8080 of a container.
func (h labelEngine) published(t *testing.T, name string) string {
	t.Helper()
	first, _, _ := strings.Cut(h.docker(t, "port "+name+" 8080"), "\n")
	return strings.Replace(first, "0.0.0.0", "10.77.0.1", 1)
}

func (h labelEngine) needs(t *testing.T, major int) {
	t.Helper()
	if h.engine.Major() < major {
		t.Skipf("needs Docker %d", major)
	}
}

func TestLabels_Docker(t *testing.T) {
	testutil.Long(t)
	host := newLabelHost(t)
	h := labelEngine{host, dockertest.StartIn(t, host.netns, "--iptables=true")}
	agent := h.startAgent(t, h.engine.Host(), "10.77.0.1")
	t.Run("compose", h.compose)
	t.Run("shared network", h.sharedNetwork)
	t.Run("names", h.names)
	t.Run("values", h.values)
	t.Run("mistakes", h.mistakes)
	t.Run("stop", h.stop)
	t.Run("macvlan", h.macvlan)
	t.Run("routed", h.routed)
	t.Run("gw-priority", h.gatewayPriority)
	agent.stop()
	t.Run("ipv6", h.ipv6)
}

func (h labelEngine) compose(t *testing.T) {
	h.needs(t, 26)
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "Dockerfile"), "FROM "+dockertest.Image+"\nEXPOSE 8080\n")
	compose := "compose -p shop -f " + writeFile(t, filepath.Join(dir, "compose.yml"), `
services:
  db:
    build: .
    ports: ["8080"]
    labels: [SERVICE_8080_NAME=db, SERVICE_ID=db1, SERVICE_ADDRESS_MODE=auto]
`)
	h.docker(t, compose+" up -d")
	live := "db1 " + h.published(t, "shop-db-1") + " passing"

	t.Run("image labels", func(t *testing.T) {
		h.docker(t, "run -d -P --name plain shop-db")
		h.wantService(t, "shop-db", "n:plain:8080 "+h.published(t, "plain")+" passing")
		h.wantOutput(t, "explain plain", "Also named: plain.container.consul Status")
	})
	t.Run("one-off", func(t *testing.T) {
		h.docker(t, compose+" run -d --name task db 9999")
		h.docker(t, compose+" run -d --name debug -p 9229 db 9229")
		h.wantOutput(t, "explain task", "(oneoff)")
		h.wantOutput(t, "explain debug", "(oneoff)")
		h.docker(t, compose+" run -d --name job -p 7001:8080 -l SERVICE_8080_NAME=job db")
		h.wantService(t, "job", "n:job:8080 10.77.0.1:7001 passing")
		h.wantService(t, "db", live)

		h.docker(t, compose+" run -d --name opted -p 7002:8080 -e SERVICE_ONEOFF=true db")
		h.docker(t, compose+" run -d --name second --service-ports db")
		h.wantService(t, "db", live, "n:opted:8080 10.77.0.1:7002 passing",
			"n:second:8080 "+h.published(t, "second")+" passing")
	})
}

func (h labelEngine) sharedNetwork(t *testing.T) {
	h.docker(t, "run -d --name vpn -p 9090:9090 "+dockertest.Image+" 9090")
	h.engine.Docker("commit", "-c", "EXPOSE 8080", h.docker(t, "create "+dockertest.Image), "exposing")
	h.docker(t, "run -d --name guest --network container:vpn -l SERVICE_NAME=guest exposing 8080")
	h.wantOutput(t, "explain guest", "(not-published)")
	h.wantService(t, "guest")
}

func (h labelEngine) names(t *testing.T) {
	h.run(t, "orders", "-p 7010:8080 -l SERVICE_NAME=订单,order_api,Bücher")
	h.run(t, "pay", "-p 7011:8080 -l SERVICE_NAME=支付")
	t.Run("underscore", func(t *testing.T) {
		for _, name := range []string{"order-api", "order_api"} {
			h.wantService(t, name, "n:orders:8080:order-api 10.77.0.1:7010 passing")
			h.wantOutput(t, "resolve "+name+".service.consul", "A 10.77.0.1")
			_, err := h.get("http://127.0.0.1:8500/v1/agent/health/service/name/" + name)
			testutil.NoError(t, err)
		}
	})
	t.Run("not ASCII", func(t *testing.T) {
		h.wantService(t, "订单", "n:orders:8080 10.77.0.1:7010 passing")
		h.wantService(t, "支付", "n:pay:8080 10.77.0.1:7011 passing")
		for _, name := range []string{"xn--bcher-kva", "b-cher"} {
			h.wantService(t, name, "n:orders:8080:b-cher 10.77.0.1:7010 passing")
			h.wantOutput(t, "resolve "+name+".service.consul", "A 10.77.0.1")
		}
	})
}

func (h labelEngine) values(t *testing.T) {
	t.Run("quotes", func(t *testing.T) {
		h.run(t, "quoted", `-p 7020:81 -e SERVICE_NAME="dead" -e SERVICE_TAGS="blue,v1" `+
			`-l SERVICE_CHECK_TCP="true" -l SERVICE_IGNORE="false" -l SERVICE_CHECK_2_TCP=maybe`)
		h.wantService(t, "dead", "n:quoted:81 10.77.0.1:7020 critical")
		h.wantOutput(t, "explain quoted", "Tags: blue,v1 ")
		h.wantOutput(t, "explain", "SERVICE_CHECK_2_TCP=maybe: want true")
	})
	t.Run("URL", func(t *testing.T) {
		h.run(t, "url", "-p 7021:8080 -l SERVICE_NAME=url -l SERVICE_CHECK_INTERVAL=1s "+
			"-l SERVICE_CHECK_HTTP=http://localhost:8080/health")
		h.until(t, func() error {
			body, err := h.get("http://127.0.0.1:8500/v1/health/checks/url")
			if err == nil && !strings.Contains(body, "GET http://10.77.0.1:7021/health: 200") {
				err = errors.New(body)
			}
			return err
		})
	})
	t.Run("many keys", func(t *testing.T) {
		options := "-p 7022:8080 -e SERVICE_NAME=many"
		for i := range 300 {
			options += fmt.Sprintf(" -l SERVICE_A%d=x", i)
		}
		h.run(t, "many", options)
		h.wantService(t, "many", "n:many:8080 10.77.0.1:7022 passing")
	})
	t.Run("Traefik", func(t *testing.T) {
		h.run(t, "site", "-p 8080 -l traefik.http.middlewares.zip.compress=true "+
			"-l traefik.http.routers.site.middlewares=zip@docker,login@file")
		h.wantOutput(t, "explain site", "middlewares=zip@consulcatalog,login@file")
	})
}

func (h labelEngine) stop(t *testing.T) {
	h.needs(t, 23)
	h.run(t, "slow", "-p 7030:8080 -l SERVICE_NAME=slow")
	h.wantService(t, "slow", "n:slow:8080 10.77.0.1:7030 passing")
	h.wantReachable(t, "10.77.0.1:7030")
	stop := h.engine.Command(t.Context(), "stop", "-s", "SIGQUIT", "-t", "600", "slow")
	testutil.NoError(t, stop.Start())
	h.wantService(t, "slow", "n:slow:8080 10.77.0.1:7030 critical")
	h.docker(t, "kill slow")
	testutil.NoError(t, stop.Wait())
	h.wantService(t, "slow")
}

func (h labelEngine) mistakes(t *testing.T) {
	for i, c := range []struct{ labels, meant string }{
		{"-l SERVICE_%d_NAME=x", "SERVICE_8080_NAME"},
		{"-l SERVICE_8080_NAME=x -l SERVICE_%d_CHECK_HTTP=/health", "SERVICE_8080_CHECK_HTTP"},
		{"-l SERVICE_8080_NAME=x%d -l SERVICE_8080_HTTP_CHECK=/health", "SERVICE_8080_CHECK_HTTP"},
		{"-l SERVICE_8080_NAME=x%d -l SERVICE_HOSTS=app.example.com", "SERVICE_HOSTS=app.lan"},
	} {
		name, port := fmt.Sprint("mistake", i), 8081+i
		h.run(t, name, fmt.Sprintf("-p %d:8080 -e SERVICE_ACCOUNT=a "+c.labels, port, port))
		h.wantOutput(t, "explain "+name, "did you mean "+c.meant+"?")
		explained, _ := h.exec(berthBin(t), "explain", name)
		if strings.Contains(explained, fmt.Sprint("-p ", port)) {
			t.Errorf("explain advises the host's port:\n%s", explained)
		}
		h.until(t, func() error {
			out, _ := h.exec(berthBin(t), "doctor") // it fails because of the warning
			text := strings.Join(strings.Fields(out), " ")
			if !strings.Contains(text, "ontainer "+name) || !strings.Contains(text, "did you mean "+c.meant+"?") ||
				strings.Contains(text, "ACCOUNT") {
				return fmt.Errorf("doctor says of %s:\n%s", name, out)
			}
			return nil
		})
		h.docker(t, "rm -f "+name)
	}
}

func (h labelEngine) macvlan(t *testing.T) {
	h.docker(t, "network create -d macvlan -o parent=eth0 --subnet 10.77.0.0/24 lan")
	h.run(t, "onlan", "--network lan --ip 10.77.0.50 --expose 8080 -l SERVICE_NAME=onlan")
	h.wantService(t, "onlan", "n:onlan:8080 10.77.0.50:8080 passing")
	h.wantReachable(t, "10.77.0.50:8080")
	h.wantOutput(t, "explain", "this host cannot reach or check macvlan containers")
}

func (h labelEngine) routed(t *testing.T) {
	h.needs(t, 28)
	h.docker(t, "network create --subnet 10.78.0.0/24 "+
		"-o com.docker.network.bridge.gateway_mode_ipv4=routed routed")
	h.other().ip(t, "route add 10.78.0.0/24 via 10.77.0.1")
	h.run(t, "open", "--network routed --ip 10.78.0.5 -p 7040:8080 --expose 81 -l SERVICE_NAME=open")
	h.run(t, "all", "--network routed --ip 10.78.0.6 -P --expose 8080 -l SERVICE_NAME=open")
	h.wantService(t, "open", "n:all:8080 10.78.0.6:8080 passing", "n:open:8080 10.78.0.5:8080 passing")
	h.wantReachable(t, "10.78.0.5:8080")
	h.wantOutput(t, "explain open", "block unpublished ports from other hosts")
}

func (h labelEngine) gatewayPriority(t *testing.T) {
	h.needs(t, 28)
	h.docker(t, "network create --subnet 10.79.0.0/24 front")
	h.run(t, "two", "--expose 8080 -l SERVICE_NAME=two -l SERVICE_ADDRESS_MODE=internal")
	h.docker(t, "network connect --gw-priority 10 --ip 10.79.0.5 front two")
	h.wantService(t, "two", "n:two:8080 10.79.0.5:8080 passing")
	h.wantOutput(t, "explain two", "block unpublished ports from other hosts")
}

func (h labelEngine) ipv6(t *testing.T) {
	h.run(t, "six", "-p 7050:8080 -l SERVICE_NAME=six")
	t.Run("-ip", func(t *testing.T) {
		h.startAgent(t, h.engine.Host(), "10.77.0.1", "BERTH_REGISTRATOR_IP=fd77::1")
		h.wantService(t, "six", "n:six:8080 [fd77::1]:7050 passing")
	})
	t.Run("only", func(t *testing.T) {
		h.ip(t, "addr del 10.77.0.1/24 dev eth0")
		h.startAgent(t, h.engine.Host(), "fd77::1")
		h.wantService(t, "six", "n:six:8080 [fd77::1]:7050 passing")
		h.wantReachable(t, "[fd77::1]:7050")
	})
}

func TestLabels_ExecCheckAcrossEngineVersions(t *testing.T) {
	testutil.Long(t)
	t.Setenv("DOCKER_MIN_API_VERSION", "1.44") // as Docker 29 has it; 20.10 ignores the variable
	host := newLabelHost(t)
	h := labelEngine{host, dockertest.Oldest.StartIn(t, host.netns)}
	h.startAgent(t, h.engine.Host(), "10.77.0.1")
	passes := func(name string) {
		h.engine.Docker("run", "-d", "--name", name, "-p", "7000:8080", "-l", "SERVICE_NAME="+name,
			"-l", "SERVICE_CHECK_DOCKER=/webapp -check http://127.0.0.1:8080/",
			"-l", "SERVICE_CHECK_SHELL=none", "-l", "SERVICE_CHECK_INTERVAL=1s", dockertest.Image)
		h.wantService(t, name, "n:"+name+":8080 10.77.0.1:7000 passing")
		h.docker(t, "rm -f "+name)
	}
	passes("before")
	h.engine.Upgrade(dockertest.Stable)
	passes("upgraded")
	h.engine.Upgrade(dockertest.Oldest)
	passes("downgraded")
}
