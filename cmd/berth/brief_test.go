package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

const noColour = "NO_COLOR=1"

func mustShow(t *testing.T, out string, wanted ...string) {
	t.Helper()
	result{stdout: out}.mustSay(t, 0, wanted...)
}

// explainAgent has the container shop-1 of the service web. advice is that for this host's programs.
func explainAgent(t *testing.T, port int, container, advice string) *fakeAgent {
	return newFakeAgent(t, map[string]string{
		"GET /v1/health/service/web": oneWebJSON,
		"GET /v1/catalog/explain":    "[]",
		"GET /v1/catalog/explain?container=shop-1": `[{"Node":"h2","Containers":[{"Container":"0123456789abcdef",
			"Name":"shop-1","Ports":[{"Port":"80/tcp","Service":"web","Status":"passing","From":{"id":"default"}}]` +
			container + `}]}]`,
		"GET /v1/agent/reach/web": fmt.Sprintf(`{"Name":"web.service.consul","Scheme":"http","Total":1,"Healthy":1,
			"Instances":[{"Name":"shop-1","Node":"h2","Status":"passing","Protocol":"tcp",
				"Routes":[{"Address":"127.0.0.1:%d","ByName":true,"Refused":"nothing listens"}]}],
			"Clients":[{"Who":"neighbours","URL":"http://web.service.consul"},{"Who":"this host","A":["127.0.0.1"],%s}]}`,
			port, advice),
	})
}

func TestExplain_OnATerminal(t *testing.T) {
	const (
		works  = `"URL":"http://web.service.consul:81"`
		url    = "URL:            http://web.service.consul:81\n"
		random = `"Why":"Docker chose the host port 32768, and an A record has no port."`
	)
	port := listening(t)
	table := fmt.Sprintf("\nInstance  Host  Health   Address          Connection\nshop-1    h2    passing  127.0.0.1:%d  ok\n", port)
	for name, c := range map[string]struct{ arg, container, advice, want string }{
		"service":   {"web", "", works, url + table},
		"container": {"shop-1", "", works, url + table},
		"a label without effect": {"shop-1", `,"Hints":["label X: no effect"],"Dropped":["label X: no effect"]`, works,
			url + table + "\n  - shop-1 on h2: label X: no effect\n"},
		"a withheld address": {"web", "", works + `,"Warnings":["DNS withholds shop-2"]`,
			url + table + "\nWarning:        DNS withholds shop-2\n"},
		"a backup": {"web", "", works + `,"Choice":["DNS omits spare"]`, url + table + "\nNote:           DNS omits spare\n"},
		"random ports": {"web", "", random,
			"Docker chose the host ports, so publish a fixed port, or use a proxy or the SRV\nrecords of web.service.consul.\n" + table},
		"random ports for HTTP": {"web", "", random + `,"Gateway":"For HTTP, the gateway gives a URL"`,
			"Docker chose the host ports, so publish a fixed port, or use the gateway\n" +
				"(docs/proxies.md) or the SRV records of web.service.consul.\n" + table},
		"a gateway": {"web", "", random + `,"Gateway":"http://web.apps.internal"`,
			"URL:            http://web.apps.internal\n" + table},
	} {
		t.Run(name, func(t *testing.T) {
			a := explainAgent(t, port, c.container, c.advice)
			agent := "BERTH_HTTP_ADDR=" + a.URL
			testutil.Equal(t, onTerminal(t, "explain "+c.arg, agent, noColour), c.want)
			piped := a.ask(t, "explain", c.arg).stdout
			mustShow(t, piped, "Instances: 1, 1 healthy", "From neighbours", "From this host A records: 127.0.0.1")
			testutil.Equal(t, strings.Fields(onTerminal(t, "explain -verbose "+c.arg, agent, noColour)), strings.Fields(piped))
		})
	}
	broken := explainAgent(t, testutil.FreePort(t), "", works)
	mustShow(t, onTerminal(t, "explain web", "BERTH_HTTP_ADDR="+broken.URL, noColour),
		"refused: nothing listens", "A records: 127.0.0.1", "fails at 1 of 1 instances")
}

func TestExplain_IncompleteResponse(t *testing.T) {
	for _, body := range []string{"[{}]", "[null]"} {
		a := newFakeAgent(t, map[string]string{"GET /v1/health/service/web": body, "GET /v1/catalog/explain": "[{}]"})
		a.ask(t, "explain", "web").mustSay(t, 1, "incomplete instance")
	}
}

func TestExplain_AServiceNeedsNoContainers(t *testing.T) {
	a := explainAgent(t, listening(t), "", `"URL":"http://web.service.consul"`)
	a.answers["GET /v1/catalog/explain"], a.answers["GET /v1/agent/explain"] = "500|No cluster leader", "[]"
	testutil.Equal(t, a.ask(t, "explain", "web").stderr, "")
	a.ask(t, "explain", "other").mustSay(t, 1, "containers of one host only")
}

func TestWait_NamesWhatAnIDMeans(t *testing.T) {
	h := startWaitHost(t, "")
	id := h.compose("shop-app-1", "healthy")
	testutil.Equal(t, h.wait(id), result{stdout: id + " is healthy in DNS: shop-app-1\n"})
	testutil.Equal(t, h.wait("shop-app-1").stderr, "Note: its name in DNS is web.service.consul\n")
	testutil.Equal(t, onTerminal(t, "wait "+id, append(h.environ(), "DOCKER_HOST=unix://"+h.socket)...),
		"web.service.consul is healthy in DNS: shop-app-1\n")
}

func TestHelp_OnATerminal(t *testing.T) {
	var sorted []string
	for _, s := range helpSections {
		sorted = append(sorted, strings.Fields(s.commands)...)
	}
	all := wordsAfter("", visibleCommands(synopses()))
	testutil.Equal(t, slices.Sorted(slices.Values(sorted)), all)
	for _, line := range []string{"", "help"} {
		mustShow(t, onTerminal(t, line), "[args] Every day: status Show", "Set up: init", "Security acl, keygen")
	}
	piped := berthCommand(t, nil, "", "help").stdout
	testutil.Equal(t, strings.Count(piped, "\n    "), len(all))
	testutil.Equal(t, strings.Fields(onTerminal(t, "help -verbose")), strings.Fields(piped))
}
