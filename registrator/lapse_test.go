package registrator_test

import (
	"net/http"
	"testing"
	"time"

	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

const (
	lapsed       = "https://" + usualPort + " lapsed"
	wakeLabel    = "traefik.docker.allowNonRunning=true"
	scanVariable = "CADDY_DOCKER_SCAN_STOPPED_CONTAINERS="
)

// withProven runs a test on a host that has proven wikiName, which also has a public address.
func withProven(t *testing.T, labels []string, test func(h *proofHost, proxy, wiki string)) {
	withProofs(t, func(h *proofHost) {
		h.public.Store(true)
		proxy, wiki := h.proxy("proxy", "0.0.0.0", "443"), h.app("wiki", append(labels, wikiRule)...)
		h.is(5*time.Minute, taken)
		h.visits.Store(0)
		test(h, proxy, wiki)
	})
}

func (h *proofHost) restartContainer(id string) {
	h.eng.Stop(id)
	h.eng.Start(id)
}

func (h *proofHost) expires() string {
	return h.definition("wiki:" + wikiName).Meta[proxied.MetaExpires]
}

func TestLapse_EachOccasionFindsABrokenRoute(t *testing.T) {
	for name, occasion := range map[string]func(h *proofHost, proxy string){
		"the proxy's start": func(h *proofHost, proxy string) { h.restartContainer(proxy) },
		"the agent's start": func(h *proofHost, _ string) { h.restart(false) },
		"an hour":           func(h *proofHost, _ string) { h.pass(time.Hour) },
		"domain add, again and again": func(h *proofHost, _ string) {
			for range 20 {
				h.reg.Refresh()
				h.pass(2 * time.Second)
			}
		},
	} {
		t.Log(name)
		withProven(t, nil, func(h *proofHost, proxy, _ string) {
			h.routes.Store(usualPort, "none")
			h.is(time.Minute, taken)
			occasion(h, proxy)
			h.is(40*time.Second, lapsed)
			h.restart(false)
			h.is(0, lapsed)
			h.is(10*time.Minute, lapsed)
			h.routes.Store(usualPort, "/")
			h.is(time.Minute, taken)
		})
	}
}

func TestLapse_AServedNameIsAskedForAboutOnceAnHour(t *testing.T) {
	withProven(t, nil, func(h *proofHost, _, _ string) {
		h.is(3*time.Hour, taken)
		testutil.Equal(h.t, h.visits.Load(), int64(3))
	})
}

func TestLapse_NotWhileTheProxyLoadsItsRoutes(t *testing.T) {
	withProven(t, nil, func(h *proofHost, proxy, _ string) {
		for range 3 { // the failures of one start do not count for the next
			h.routes.Store(usualPort, "none")
			h.restartContainer(proxy)
			h.pass(4 * time.Second)
			for range 25 {
				h.is(time.Second, taken)
			}
		}
		h.routes.Store(usualPort, "/")
		h.is(5*time.Second, taken)
		h.is(time.Minute, taken)
	})
}

func TestLapse_NotIfOnlyTheHostIsTurnedAway(t *testing.T) {
	for status, want := range map[int]string{
		http.StatusForbidden: taken, http.StatusTooManyRequests: taken, http.StatusBadRequest: taken,
		http.StatusServiceUnavailable: lapsed, http.StatusBadGateway: lapsed, http.StatusOK: lapsed,
	} {
		withProven(t, nil, func(h *proofHost, _, _ string) {
			h.status.Store(int64(status))
			h.reg.Refresh()
			h.is(5*time.Minute, want)
		})
	}
}

func TestLapse_NotWhileTheApplicationStarts(t *testing.T) {
	withProven(t, nil, func(h *proofHost, _, wiki string) {
		h.own.Store(http.StatusServiceUnavailable)
		h.restartContainer(wiki)
		h.is(3*time.Minute, taken)
		h.is(2*time.Minute, lapsed)

		h.own.Store(0)
		h.is(time.Minute, taken)
		h.status.Store(http.StatusServiceUnavailable) // as nginx-proxy responds to an unknown name
		h.restartContainer(wiki)
		h.is(40*time.Second, lapsed)
	})
}

func TestLapse_ForAProxyThatHangsButNotForASlowPage(t *testing.T) {
	for names, want := range map[string]string{wikiName: taken, "": lapsed} {
		withProven(t, nil, func(h *proofHost, _, _ string) {
			h.hangs.Store(names)
			h.reg.Refresh()
			h.is(2*time.Minute, want)
		})
	}
}

func TestLapse_APortThatOpensLateIsStillAskedFor(t *testing.T) {
	withProven(t, nil, func(h *proofHost, proxy, _ string) {
		h.routes.Clear()
		h.restartContainer(proxy)
		h.is(time.Minute, taken) // the check of the port decides
		h.routes.Store(usualPort, "none")
		h.is(2*time.Minute, lapsed)
	})
}

func TestLapse_EndsWithoutTheNeedForAProof(t *testing.T) {
	withProven(t, nil, func(h *proofHost, _, _ string) {
		h.routes.Store(usualPort, "none")
		h.is(time.Hour, lapsed)
		h.noProof.Store(true)
		h.is(10*time.Second, taken)
		h.requests.Store(0)
		h.is(time.Hour, taken)
		testutil.Equal(h.t, h.requests.Load(), int64(0))
	})
}

func TestLapse_TheRootTakesItsPathsAlong(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.proxy("proxy", "0.0.0.0", "443")
		h.app("root", wikiRule)
		h.pass(time.Minute)
		h.routes.Store(usualPort, "/api")
		h.app("wiki", wikiRule+" && PathPrefix(`/api`)")
		h.is(time.Minute, taken)
		h.is(time.Hour, lapsed)
	})
}

func TestLapse_ACertificateWarnsAndExpires(t *testing.T) {
	for _, labels := range [][]string{nil, {wakeLabel}} {
		withProven(t, labels, func(h *proofHost, _, _ string) {
			h.certify(100 * time.Minute)
			end := time.Now().Add(100 * time.Minute).UTC().Format(time.RFC3339)
			h.is(89*time.Minute, taken)
			testutil.Equal(h.t, h.expires(), "")
			h.is(2*time.Minute, taken)
			testutil.Equal(h.t, h.expires(), end)
			h.is(10*time.Minute, lapsed)
			testutil.Equal(h.t, h.expires(), "")

			h.certify(100 * time.Minute)
			h.is(time.Minute, taken)
			h.is(70*time.Minute, taken)
			h.certify(100 * time.Hour) // a renewal since the last trial gets no warning
			for range 60 {
				h.is(time.Minute, taken)
				testutil.Equal(h.t, h.expires(), "")
			}
		})
	}
}

func TestLapse_NoWarningOutlastsItsContainersRun(t *testing.T) {
	withProven(t, []string{wakeLabel}, func(h *proofHost, _, wiki string) {
		h.certify(10 * time.Minute)
		h.reg.Refresh()
		h.is(550*time.Second, taken)
		testutil.Equal(h.t, h.expires() != "", true)
		h.eng.Stop(wiki)
		h.is(time.Minute, taken+", held")
		testutil.Equal(h.t, h.expires(), "")
	})
}

func TestLapse_AnApplicationThatCanSleepGetsNoRequest(t *testing.T) {
	for _, label := range []string{wakeLabel, "sablier.enable=true", "lazytainer.group=g"} {
		withProven(t, []string{label}, func(h *proofHost, proxy, wiki string) {
			h.restartContainer(proxy)
			h.reg.Refresh()
			h.is(time.Hour, taken)
			h.eng.Stop(wiki)
			h.restartContainer(proxy)
			h.pass(time.Hour)
			h.eng.Start(wiki)
			h.restart(false)
			h.is(time.Minute, taken)
			testutil.Equal(h.t, h.visits.Load(), int64(0))
		})
	}
}

func (h *proofHost) caddy(env string) string {
	return h.eng.Run(enginetest.Container{Name: "proxy", Image: "my-caddy", Env: []string{env},
		Ports: map[string][]enginetest.Binding{"443/tcp": {{HostIP: "0.0.0.0", HostPort: "443"}}}})
}

func TestRouted_ACaddyThatScansStoppedContainers(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		proxy, wiki := h.caddy(scanVariable+"true"), h.app("wiki", "caddy="+wikiName)
		h.is(time.Minute, taken)
		h.visits.Store(0)
		h.eng.Stop(wiki)
		h.is(time.Hour, taken+", held")

		release := h.eng.HangInspect(proxy) // the sleeper is inspected first
		h.restart(false)
		h.is(time.Second, taken+", held")
		release()
		h.is(time.Minute, taken+", held")
		h.restart(true)
		h.is(time.Minute, taken+", held")
		h.eng.Start(wiki)
		h.is(time.Hour, taken)
		testutil.Equal(h.t, h.visits.Load(), int64(0))

		h.eng.Stop(wiki)
		h.eng.Stop(proxy)
		h.eng.Remove(proxy)
		h.caddy(scanVariable + "false")
		h.pass(time.Minute)
		h.want("behind a proxy that does not scan")
	})
}

func TestRouted_ScanningCaddyKeepsOnlyItsOwnRoutes(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.caddy(scanVariable + "true")
		wiki := h.app("wiki", wikiRule)
		h.is(time.Minute, taken)
		h.eng.Stop(wiki)
		h.pass(time.Minute)
		h.want("a route of Traefik")
	})
}
