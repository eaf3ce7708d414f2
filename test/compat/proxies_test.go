//go:build programs

package compat

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

// Traefik takes one route from the catalog and another one from keys, and follows both.
func TestTraefik(t *testing.T) {
	t.Parallel()
	a := dev(t)
	listen := fmt.Sprintf("127.0.0.1:%d", freePort(t))
	start(t, exec.Command(official(t, "traefik"), "--entryPoints.web.address="+listen, "--providers.providersThrottleDuration=100ms",
		"--providers.consulCatalog.endpoint.address="+a.addr(), "--providers.consulCatalog.watch=true", "--providers.consulCatalog.exposedByDefault=false",
		"--providers.consul.endpoints="+a.addr()))
	answers := func(host, want string) {
		t.Helper()
		eventually(t, 20*time.Second, func() error {
			if got := get(listen, host); got != want {
				return fmt.Errorf("%s answers %q, want %q", host, got, want)
			}
			return nil
		})
	}
	const missing = "404 page not found"
	blue, green := backend(t, "blue"), backend(t, "green")
	for id, addr := range map[string]netip.AddrPort{"blue": blue, "hidden": green} {
		noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{ID: id, Name: id, Address: addr.Addr().String(), Port: int(addr.Port()),
			Tags:  []string{fmt.Sprintf("traefik.enable=%t", id != "hidden"), "traefik.http.routers." + id + ".rule=Host(`" + id + ".example.lan`)"},
			Check: &api.AgentServiceCheck{CheckID: id, TTL: "60s", Status: "passing"}}))
	}
	set := func(key, value string) {
		t.Helper()
		_, err := a.KV().Put(&api.KVPair{Key: "traefik/http/" + key, Value: []byte(value)}, nil)
		noError(t, err)
	}
	set("services/keys/loadBalancer/servers/0/url", "http://"+blue.String())
	set("routers/keys/service", "keys")
	set("routers/keys/rule", "Host(`keys.example.lan`)")
	answers("blue.example.lan", "blue")
	answers("keys.example.lan", "blue")
	answers("hidden.example.lan", missing)

	set("services/keys/loadBalancer/servers/0/url", "http://"+green.String())
	answers("keys.example.lan", "green")
	noError(t, a.Agent().FailTTL("blue", "down"))
	answers("blue.example.lan", missing)
	noError(t, a.Agent().PassTTL("blue", "up"))
	answers("blue.example.lan", "blue")
	t.Log("traefik: routes from the catalog and from keys; the first one went with the instance's health, the second one followed its key")
}

// backend is a web server that answers with its name.
func backend(t testing.TB, name string) netip.AddrPort {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }))
	t.Cleanup(s.Close)
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

// get asks a proxy for the page of a host.
func get(proxy, host string) string {
	req, err := http.NewRequest("GET", "http://"+proxy, nil)
	if err != nil {
		return err.Error()
	}
	req.Host = host
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(body))
}
