package registrator_test

import (
	"context"
	"encoding/json"
	"math"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"berth/internal/datadir/sealed"
	"berth/internal/domains"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

const noProcess = math.MaxInt32

type object = map[string]any

// restartWithoutEngine lets edit change docker.json and its containers, which it gets by name.
func (h *harness) restartWithoutEngine(config func(*registrator.Config), edit func(file object, named map[string]object)) *harness {
	h.pass(5 * time.Second)
	h.end()
	h.eng.Down()
	var cfg registrator.Config
	config(&cfg)
	path := filepath.Join(cfg.DataDir, "docker.json")
	text, err := os.ReadFile(path)
	testutil.NoError(h.t, err)
	file, named := object{}, map[string]object{}
	testutil.NoError(h.t, json.Unmarshal(text, &file))
	for _, c := range file["Containers"].(object) {
		named[c.(object)["Name"].(string)] = c.(object)
	}
	edit(file, named)
	text, err = json.Marshal(file)
	testutil.NoError(h.t, err)
	testutil.NoError(h.t, os.WriteFile(path, text, 0o600))
	testutil.NoError(h.t, os.Remove(path+sealed.Suffix))
	return startHarness(h.t, h.eng, config)
}

// This is also a boot that keeps the kernel's boot ID.
func TestStored_EndedProcessIsNeverPublishedAsHealthy(t *testing.T) {
	for name, c := range map[string]struct {
		pid   int
		moved bool
		want  string
	}{
		"gone":                                 {noProcess, false, " critical/exited"},
		"its ID is reused":                     {os.Getpid(), false, " critical/exited"},
		"never seen":                           {0, false, ""},
		"the agent has moved into a container": {noProcess, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			config := func(c *registrator.Config) { c.DataDir = dir }
			bubble(t, nil, config, func(t *testing.T, h *harness) {
				h.web("web", "1000")
				h = h.restartWithoutEngine(config, func(file object, named map[string]object) {
					named["web"]["PID"] = c.pid
					if c.moved {
						file["Init"] = "another"
					}
				})
				defer h.end()
				h.pass(time.Minute)
				h.want("from the first set on", sid("web")+c.want)
				testutil.Equal(t, h.rec.count(), 1)
				h.eng.Up()
				h.pass(13 * time.Second)
				h.want("the engine knows better", sid("web"))
			})
		})
	}
}

func TestStored_PortIsProbed(t *testing.T) {
	const refused = " critical/docker does not answer and the port refuses connections"
	for writer, elsewhere := range map[string]string{"this release": refused, "0.4.0": ""} {
		t.Run(writer, func(t *testing.T) {
			dir, refuses := t.TempDir(), new(atomic.Bool)
			config := func(c *registrator.Config) {
				c.DataDir = dir
				c.Probe = func(_ context.Context, _, addr string) (net.Conn, error) {
					if refuses.Load() && addr != "192.0.2.10:1000" {
						return nil, syscall.ECONNREFUSED
					}
					return nil, os.ErrDeadlineExceeded
				}
			}
			bubble(t, nil, config, func(t *testing.T, h *harness) {
				h.web("alive", "1000")
				h.eng.SetHealth(h.web("dead", "1001", withHealthcheck), "healthy", "")
				h.web("checked", "1002", func(c *enginetest.Container) { c.Labels["SERVICE_CHECK_HTTP"] = "/" })
				h.web("elsewhere", "1003", func(c *enginetest.Container) { c.Labels["SERVICE_ADDRESS"] = "192.0.2.99" })
				h.web("udp", "1004", func(c *enginetest.Container) {
					c.Ports = map[string][]enginetest.Binding{"80/udp": c.Ports["80/tcp"]}
				})
				h = h.restartWithoutEngine(config, func(_ object, named map[string]object) {
					for _, c := range named {
						if writer == "0.4.0" {
							delete(c, "Probe")
						}
					}
				})
				defer h.end()
				before := h.rec.describe()
				refuses.Store(true)
				h.pass(11 * time.Second)
				h.want("probed", sid("alive"), sid("dead")+refused, sid("checked"), sid("elsewhere")+elsewhere, sid("udp")+":udp")
				refuses.Store(false)
				h.pass(10 * time.Second)
				h.want("no longer refused", before...)
			})
		})
	}
}

func TestStored_ProxiedNameFollowsBothProcesses(t *testing.T) {
	for dead, want := range map[string]string{"wiki": "exited", "proxy": "container proxy: exited"} {
		t.Run(dead, func(t *testing.T) {
			dir := t.TempDir()
			config := func(c *registrator.Config) {
				c.DataDir, c.Explicit, c.Domains = dir, true, func() ([]domains.Domain, bool) { return proxiedDomain, true }
			}
			bubble(t, nil, config, func(t *testing.T, h *harness) {
				h.eng.Run(proxyContainer)
				h.eng.Run(wikiContainer)
				h = h.restartWithoutEngine(config, func(_ object, named map[string]object) { named[dead]["PID"] = noProcess })
				defer h.end()
				h.want("in the first set", realNode+":wiki:wiki.example.com critical/"+want)
				testutil.Equal(t, h.rec.count(), 1)
				h.eng.Up()
				h.wantName(13*time.Second, "passing")
			})
		})
	}
}
