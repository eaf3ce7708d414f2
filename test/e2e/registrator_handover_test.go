//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/signal"
	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"

	"github.com/miekg/dns"
)

const shopName = "shop.service.consul"

// keepResolving looks up shopName without a pause. stop fails the test if a lookup has failed.
func (a *agent) keepResolving() (stop func()) {
	var all, failed int
	end := signal.Start(a.t.Context(), func(ctx context.Context) {
		for ; ctx.Err() == nil; all++ {
			if a.resolves(shopName, dns.TypeSRV) != nil {
				failed++
			}
		}
	})
	return func() {
		a.t.Helper()
		end()
		a.t.Logf("%d of %d lookups failed", failed, all)
		if failed > 0 {
			a.t.Fail()
		}
	}
}

func (a *agent) awaitShopAt(port string) {
	a.t.Helper()
	testutil.Eventually(a.t, soon, 10*time.Millisecond, func() error {
		got, _, err := a.answers(shopName, dns.TypeSRV)
		if err == nil && (len(got) != 1 || !strings.HasPrefix(got[0], port+" ")) {
			checks, _ := a.get("/v1/agent/checks")
			err = fmt.Errorf("SRV records %v, want one with port %s; checks: %s", got, port, checks)
		}
		return err
	})
}

func TestStartFirst_NoLookupFails(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	checked := checkedImage(t, e, "300ms")
	const byLabel = "-l SERVICE_CHECK_HTTP=/health "
	for name, args := range map[string]string{
		"healthcheck": checked, "label": byLabel + dockertest.Image, "both": byLabel + checked, "remote": byLabel + checked,
	} {
		t.Run(name, func(t *testing.T) {
			host := e.Host()
			if name == "remote" {
				host = ""
			}
			a := startAgent(t, host, "-dev")
			registrator := a.process
			if name == "remote" {
				registrator = registratorAt(t, e, a, "-internal")
			}
			run := func(delay string) (id, port string) {
				port = fmt.Sprint(testutil.FreePort(t))
				id = e.Docker(strings.Fields(fmt.Sprintf(
					"run -d -l SERVICE_NAME=shop -l SERVICE_%[1]s_ID=shop-1 -p %[1]s:%[1]s %s -delay %s 8080 %[1]s",
					port, args, delay))...)
				t.Cleanup(func() { e.Docker("rm", "-f", id) })
				return id, port
			}
			old, port := run("0s")
			a.awaitShopAt(port)
			defer a.keepResolving()()
			_, port = run("2s")
			a.awaitShopAt(port)
			e.Docker("stop", old)
			if strings.Contains(registrator.Log.String(), "claim one service ID") {
				t.Error("the log warns of a normal deploy")
			}
		})
	}
}

func TestStartFirst_AgentRestarts(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	eng, a := scripted(t, "-server", "-bootstrap", "-data-dir", t.TempDir())
	run := func(name string, ready *atomic.Bool) (port string) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !ready.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		t.Cleanup(server.Close)
		port = strings.TrimPrefix(server.URL, "http://127.0.0.1:")
		eng.Run(enginetest.Container{Name: name,
			Labels:   map[string]string{"SERVICE_NAME": "shop", "SERVICE_ID": "shop-1", "SERVICE_CHECK_HTTP": "/"},
			Networks: map[string]enginetest.Network{"bridge": {IP: "127.0.0.1"}},
			Ports:    map[string][]enginetest.Binding{port + "/tcp": {{HostIP: "0.0.0.0", HostPort: port}}}})
		return port
	}
	waits := func() error {
		if p := a.port("green"); p.Reason != "handover" || !strings.Contains(p.Detail, "503") {
			return fmt.Errorf("explain says %+v", p)
		}
		return nil
	}
	var blueReady, greenReady atomic.Bool
	blueReady.Store(true)
	blue := run("blue", &blueReady)
	a.awaitShopAt(blue)
	green := run("green", &greenReady)
	testutil.Eventually(t, soon, 10*time.Millisecond, waits)
	a.stop()
	a.start()
	a.awaitShopAt(blue)
	defer a.keepResolving()()
	testutil.Eventually(t, soon, 10*time.Millisecond, waits)
	if out, err := a.berth("wait", "-timeout", "1s", "green"); err == nil { // a script would now stop the old container
		t.Errorf("berth wait does not wait for the new container: %s", out)
	}
	greenReady.Store(true)
	a.awaitShopAt(green)
	_, err := a.berth("wait", "green")
	testutil.NoError(t, err)
}
