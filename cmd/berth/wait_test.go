package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

func TestWait_BadArguments(t *testing.T) {
	for want, args := range map[string][]string{
		"name one service": {},
		"leave out -count": {"-count", "2", "a", "b"},
		"give 1 or more":   {"-count", "0", "web"},
		"give a time":      {"web", "-timeout", "-1s"},
	} {
		berthCommand(t, nil, "", append([]string{"wait"}, args...)...).mustSay(t, 1, want)
	}
}

// waitHost is an agent with an engine.
type waitHost struct {
	*liveAgent
	engine *enginetest.Engine
	socket string
}

func startWaitHost(t *testing.T, token string, args ...string) *waitHost {
	dir, err := os.MkdirTemp("", "wait") // a socket's path is short
	testutil.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	h := &waitHost{engine: enginetest.New(), socket: filepath.Join(dir, "sock")}
	h.engine.Serve(t, h.socket)
	h.liveAgent = startLiveWith(t, token, append(args, "-server", "-bootstrap-expect", "1",
		"-data-dir", t.TempDir(), "-docker", "unix://"+h.socket, "-dns-port", "18600",
		"-config", "registrator: {address_mode: internal}")...)
	return h
}

// compose starts a container of the Compose service app, which registers the service web.
func (h *waitHost) compose(name, health string) string {
	id := h.engine.Run(enginetest.Container{
		Name: name, Image: "app", Exposed: []string{"80/tcp"}, Health: "starting",
		Labels: map[string]string{
			"SERVICE_NAME": "web", "com.docker.compose.service": "app", "com.docker.compose.project": "shop",
		},
	})
	h.engine.SetHealth(id, health, "db is down")
	return id
}

func (h *waitHost) wait(args ...string) result {
	ip, _, _ := net.SplitHostPort(h.addr)
	environ := append(h.environ(), "DOCKER_HOST=unix://"+h.socket, "BERTH_DNS_ADDR="+ip+":18600")
	return berthCommand(h.t, environ, "", append([]string{"wait"}, args...)...)
}

func TestWait_ServicesAndContainers(t *testing.T) {
	h := startWaitHost(t, "", "-alt-domain", "alt")
	first := h.compose("shop-app-1", "healthy")
	second := h.compose("shop-app-2", "unhealthy")
	for _, name := range []string{"web", "web.service.consul", "shop-app-1", first[:12], "app", "app.shop"} {
		h.wait(name).mustSay(t, 0, "is healthy in DNS", "shop-app-1")
	}
	for _, name := range []string{"WEB.Service.Consul.", "web.service.dc1.consul", "web.service.dc1.dc.consul", "web.service.alt"} {
		h.wait(name).mustSay(t, 0, "is healthy in DNS")
	}
	h.wait("web.service.example.com").mustSay(t, 1, "not in the catalog's domain: write web.service.consul")
	h.wait("-timeout", "1ms", "web.service.dc9.consul").mustSay(t, 1, "No path to datacenter")
	h.engine.FailStart(h.engine.Create(enginetest.Container{Name: "late"}), "port is already allocated")
	h.wait("-timeout", "1ms", "late").mustSay(t, 1, "port is already allocated")
	h.awaitFailure("web")
	h.wait("-timeout", "1ms", "-count", "2", "web").mustSay(t, 1, "1 healthy, 2 wanted", "db is down")
	h.wait("-timeout", "1ms", "shop-app-2").mustSay(t, 1, "db is down")
	h.wait("-timeout", "1ms", "nothing").mustSay(t, 1, "no service or container has this name")
	h.engine.SetHealth(second, "healthy", "")
	h.wait("-count", "2", "app").mustSay(t, 0, "shop-app-1, shop-app-2")

	// The agent has not heard of the replacement yet, and the catalog has the old container.
	h.engine.Silence(true)
	h.engine.Vanish(first)
	h.compose("shop-app-1", "starting")
	h.wait("-timeout", "1ms", "shop-app-1").mustSay(t, 1, "shop-app-1: ")
	h.wait("-timeout", "1ms", "-count", "2", "web").mustSay(t, 1, "1 healthy, 2 wanted")
	h.engine.Silence(false)

	// The service does not stand in for this host's container of the same name.
	h.compose("web", "unhealthy")
	h.awaitFailure("web")
	if r := h.wait("-timeout", "1ms", "web"); strings.Contains(r.stderr, ":web:80") {
		t.Errorf("the container's fault is repeated for its instance: %s", r.stderr)
	}
	h.wait("-timeout", "1ms", "web").mustSay(t, 1, "not this host's container", "berth wait web.service.consul")
	h.wait("web.service.consul").mustSay(t, 0, "shop-app-2")

	h.socket += "-none"
	h.wait("app").mustSay(t, 0, "shop-app-2")
}

func TestWait_SaysWhatTheNameMeant(t *testing.T) {
	h := startWaitHost(t, "")
	first := h.compose("shop-app-1", "unhealthy")
	h.awaitFailure("web")
	testutil.NoError(t, h.client().Put(t.Context(), "/v1/catalog/register", nil,
		[]byte(`{"Node":"other","Address":"127.0.0.2","Service":{"Service":"web"}}`), nil))
	r := h.wait("web")
	testutil.Equal(t, r.stdout, "web is healthy in DNS: web on other\n")
	r.mustSay(t, 0, "no instance on this host is healthy yet", "`berth wait shop-app-1`")
	testutil.Equal(t, h.wait("web.service.consul").stderr, "")

	second := h.compose("shop-app-2", "healthy")
	h.wait(second).mustSay(t, 0, "shop-app-2")
	h.wait("-timeout", "1ms", second, first).mustSay(t, 1, "db is down")
	testutil.Equal(t, h.wait("web").stderr, "")
	r = h.wait("app")
	testutil.Equal(t, r.stdout, "app is healthy in DNS: shop-app-2\n")
	testutil.Equal(t, r.stderr, "Note: its name in DNS is web.service.consul\n")

	h.wait("-timeout", "1ms", "-count", "3", "app").mustSay(t, 1, "1 healthy, 3 wanted")
	h.wait("-timeout", "1ms", "app.service.consul").mustSay(t, 1, "its name in DNS is web.service.consul")

	// Another project's Compose service has the same name as the service.
	for project, health := range map[string]string{"api": "unhealthy", "blog": "healthy"} {
		h.engine.SetHealth(h.engine.Run(enginetest.Container{
			Name: project + "-api-1", Image: "app", Exposed: []string{"80/tcp"}, Health: "starting",
			Labels: map[string]string{
				"SERVICE_NAME": project, "com.docker.compose.service": "api", "com.docker.compose.project": project,
			},
		}), health, "")
	}
	h.awaitFailure("api")
	h.wait("blog").mustSay(t, 0)
	h.wait("-timeout", "1ms", "api").mustSay(t, 1, "api-api-1")

	h.engine.Run(enginetest.Container{Name: "db", Image: "db", Labels: map[string]string{"SERVICE_8080_NMAE": "db"}})
	testutil.Eventually(t, 20*time.Second, 20*time.Millisecond, func() error {
		if r := h.wait("-timeout", "1ms", "db"); !strings.Contains(r.stderr, "did you mean SERVICE_8080_NAME?") {
			return errors.New(r.stderr)
		}
		return nil
	})
}

func TestWait_WithoutATokenAsksDNS(t *testing.T) {
	h := startWaitHost(t, managementSecret, "-domain", "lan.test", "-config",
		"acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+managementSecret+"}}")
	h.compose("shop-app-1", "healthy")
	h.compose("shop-app-2", "unhealthy")
	h.wait("app").mustSay(t, 0, "shop-app-1")
	h.token = ""
	for _, name := range []string{"web", "shop-app-1", "app"} {
		h.wait(name).mustSay(t, 0, "is healthy in DNS")
	}
	h.wait("app").mustSay(t, 0, "its name in DNS is shop-app-1.container.lan.test")
	h.wait("-timeout", "1ms", "shop-app-2").mustSay(t, 1, "shop-app-2.container.lan.test", "ACLs hide")
	h.wait("-timeout", "1ms", "-count", "2", "web").mustSay(t, 1, "1 healthy, 2 wanted")
}

// awaitFailure waits until the catalog has the output of an unhealthy container.
func (h *waitHost) awaitFailure(service string) {
	testutil.Eventually(h.t, 20*time.Second, 20*time.Millisecond, func() error {
		if text, _ := json.Marshal(h.entries(service)); !bytes.Contains(text, []byte("unhealthy")) {
			return fmt.Errorf("no instance is unhealthy: %s", text)
		}
		return nil
	})
}

// The host gets no record for an overlay address, although the overlay's containers do.
func TestWait_ForAnInstanceInAnOverlay(t *testing.T) {
	a := startLive(t)
	testutil.NoError(t, a.client().Put(t.Context(), "/v1/catalog/register", nil, []byte(`{"Node":"ext","Address":"127.0.0.2",
		"Service":{"Service":"web","Address":"10.0.1.5","TaggedAddresses":{"overlay":{"Address":"10.0.1.5"}}}}`), nil))
	a.run("wait", "-timeout", "10s", "web.service.consul").mustSay(t, 0, "healthy in DNS")
}

// The catalog also finds a service by the spelling in its label, and then returns instances with another name.
func TestVerdict_OfAServiceByItsOriginalSpelling(t *testing.T) {
	h := startWaitHost(t, "")
	h.engine.Run(enginetest.Container{
		Name: "one", Image: "app", Exposed: []string{"80/tcp"}, Labels: map[string]string{"SERVICE_NAME": "my_app"},
	})
	h.wait("my-app").mustSay(t, 0, "is healthy in DNS")
	t.Run("wait", func(t *testing.T) { h.wait("-timeout=1ns", "my_app").mustSay(t, 0, "is healthy in DNS") })
	t.Run("drain", func(t *testing.T) { h.run("drain", "my_app").mustSay(t, 1, "my-app will not resolve") })
}
