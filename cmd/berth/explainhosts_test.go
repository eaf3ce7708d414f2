package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"berth/cmd/berth/internal/explaincmd"
	"berth/registrator/enginetest"
)

// startProxies runs two proxies with names in SERVICE_HOSTS. A web server stands in for their port 443.
func startProxies(t *testing.T) *waitHost {
	a := startWaitHost(t, "")
	dial, server := explaincmd.Surroundings.Dial, fmt.Sprint("127.0.0.1:", listening(t))
	explaincmd.Surroundings.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx, server) }
	t.Cleanup(func() { explaincmd.Surroundings.Dial = dial })
	for id, hosts := range map[string]string{
		"one": "both.lan,nas.lan,c.lan,d.lan,e.lan,f.lan,g.lan,h.lan,unresolved.lan,zone.lan", "two": "both.lan,router.lan",
	} {
		a.engine.Run(enginetest.Container{Name: id, Exposed: []string{"443/tcp"}, Labels: map[string]string{
			"SERVICE_443_NAME": "proxy", "SERVICE_443_HOSTS": hosts, "SERVICE_ID": id, "SERVICE_IP": "127.0.0.1", "SERVICE_PORT": "443",
		}})
		a.wait(id).mustSay(t, 0, "healthy")
	}
	return a
}

func TestExplain_NamesOfAProxy(t *testing.T) {
	a := startProxies(t)
	for _, name := range []string{"nas.lan", "unresolved.lan"} { // as in 0.5.0
		a.run("explain", name).endsWith(t, "URL: https://proxy.service.consul")
	}
	mustShow(t, onTerminal(t, "explain nas.lan", append(a.environ(), noColour)...), "URL: https://nas.lan")
	if got := onTerminal(t, "explain proxy", a.environ()...); strings.Contains(got, "https://proxy.service.consul") {
		t.Errorf("a URL without a certificate is offered:\n%s", got)
	}
	a.want("domain", "add", "-proxy-labels", "lan")
	a.run("explain", "proxy").endsWith(t, "URL: https://proxy.service.consul")
	for _, name := range []string{"nas.lan", "zone.lan", "router.lan"} {
		a.run("explain", name).endsWith(t, "URL: https://"+name)
		mustShow(t, onTerminal(t, "explain "+name, append(a.environ(), noColour)...), "URL: https://"+name)
	}
	a.run("explain", "unresolved.lan").mustSay(t, 0, "No URL: unresolved.lan does not resolve")
	a.want("maint", "-enable", "-service", "two")
	a.awaitOutput("drained", "explain", "proxy")
	a.run("explain", "router.lan").mustSay(t, 0, "No URL: router.lan has no address")
}

func TestExplain_LeadsToNoDrainedInstance(t *testing.T) {
	a := startProxies(t)
	a.want("maint", "-enable", "-service", "two")
	a.awaitOutput("drained", "explain", "proxy")
	a.run("explain", "router.lan").mustSay(t, 0, "Leads to: proxy (no instance)")
	a.run("explain", "both.lan").mustSay(t, 0, "Leads to: proxy (one on ")
	a.run("explain", "-format", "json", "router.lan").mustSay(t, 0, `"Instances": [ "two on `)
}
