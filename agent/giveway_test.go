package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/flap"
	"berth/internal/testkit/testutil"
)

func TestGiveWay_ADeregistrationDoesNotBindTheNextRunAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		cfg := testConfig(f)
		cfg.DataDir = t.TempDir()
		a := newAgent(t, cfg)
		stop := start(t, a)
		dockerHas(t, a, owned("w1", "e/c/1", hourTTL()))
		testutil.NoError(t, a.DeregisterService(t.Context(), "w1"))
		stop()

		a = newAgent(t, cfg)
		start(t, a)
		dockerHas(t, a, owned("w1", "e/c/1", hourTTL()))
		testutil.Equal(t, f.ids(), "")
		dockerHas(t, a, owned("w1", "e/c/2", hourTTL()))
		testutil.Equal(t, f.ids(), "w1 service:w1=critical")
	})
}

func TestGiveWay_ALaterDrainReplacesTheLength(t *testing.T) {
	for length, want := range map[time.Duration]string{time.Minute: "", time.Hour: "_node_maintenance=critical", 0: "_node_maintenance=critical"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			cfg := testConfig(f)
			cfg.DataDir = t.TempDir()
			a := newAgent(t, cfg)
			stop := start(t, a)
			testutil.NoError(t, a.NodeMaintenance(t.Context(), &berth.Maintenance{For: 10 * time.Minute}))
			testutil.NoError(t, a.NodeMaintenance(t.Context(), &berth.Maintenance{For: length}))
			advance(2 * time.Minute)
			testutil.Equal(t, f.ids(), want)
			stop()
			start(t, newAgent(t, cfg))
			advance(10 * time.Minute)
			testutil.Equal(t, f.ids(), want)
		})
	}
}

func TestGiveWay_TheLogEndsWithTheLastStatusOfAFlappingCheck(t *testing.T) {
	for name, end := range map[string]func(stop func()){
		"it stays critical": func(func()) { advance(5 * time.Second) },
		"the agent stops":   func(stop func()) { stop() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, err := os.Create(filepath.Join(t.TempDir(), "log")) // a timer writes to it
				testutil.NoError(t, err)
				t.Cleanup(func() { testutil.NoError(t, log.Close()) })
				cfg := testConfig(newFake())
				cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
				a := newAgent(t, cfg)
				stop := start(t, a)
				for _, id := range []string{"flaps", "steady"} {
					testutil.NoError(t, a.RegisterCheck(t.Context(), &berth.CheckDefinition{Name: id, CheckTarget: hourTTL().CheckTarget}))
				}
				lastStatus := func(id string) string {
					synctest.Wait()
					text, err := os.ReadFile(log.Name())
					testutil.NoError(t, err)
					lines := regexp.MustCompile(`check=`+id+` .* is=(\w+)`).FindAllStringSubmatch(string(text), -1)
					if len(lines) == 0 {
						return ""
					}
					return lines[len(lines)-1][1]
				}
				for i := range 4 * flap.Changes {
					advance(time.Second)
					testutil.NoError(t, a.UpdateTTL("flaps", []string{"passing", "critical"}[i%2], ""))
				}
				testutil.NoError(t, a.UpdateTTL("steady", "passing", ""))
				testutil.Equal(t, lastStatus("steady")+" "+lastStatus("flaps"), "passing passing")
				end(stop)
				testutil.Equal(t, lastStatus("flaps"), "critical")
			})
		})
	}
}
