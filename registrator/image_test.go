package registrator_test

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

func newInstallation(c *registrator.Config) { c.Explicit, c.StrictEnv = true, true }

func TestImage_ItsOwnServiceNameRegistersNothing(t *testing.T) {
	bubble(t, nil, newInstallation, func(t *testing.T, h *harness) {
		h.eng.SetResponse("/images/auth/json", `{"Config": {"Env": ["PATH=/bin", "SERVICE_NAME=auth"]}}`)
		run := func(name, image string, env ...string) {
			h.web(name, "1000", func(c *enginetest.Container) { c.Labels, c.ImageID, c.Env = nil, image, env })
		}
		run("inherited", "auth", "A=1", "PATH=/bin", "SERVICE_NAME=auth")
		run("recreated", "auth", "PATH=/bin", "SERVICE_NAME=auth", "A=1")
		run("repeated", "auth", "SERVICE_NAME=auth", "PATH=/bin")
		run("changed", "auth", "PATH=/bin", "SERVICE_NAME=login")
		run("unknown", "hidden", "PATH=/bin", "SERVICE_NAME=auth")
		h.pass(time.Second)
		h.want("started", sid("repeated"), sid("changed"), sid("unknown"))
		testutil.Equal(t, h.explain("inherited").PassedOver, []string{"SERVICE_NAME"})
	})
}

func TestImage_AServerErrorHidesItOnlyIfItLasts(t *testing.T) {
	for _, status := range []int{500, 502, 503, 504} {
		bubble(t, nil, newInstallation, func(t *testing.T, h *harness) {
			for image, status := range map[string]int{"passing": status, "lasting": status, "denied": 403} {
				h.eng.SetResponse("/images/"+image+"/json", `{"Config": {"Env": ["SERVICE_NAME=auth"]}}`)
				h.eng.FailInspect("/images/"+image+"/json", status)
				h.web(image, "1000", func(c *enginetest.Container) { c.Labels, c.ImageID, c.Env = nil, image, []string{"SERVICE_NAME=auth"} })
			}
			h.pass(2 * time.Second)
			h.want("during the errors", sid("denied"))
			h.eng.FailInspect("/images/passing/json", 0)
			h.pass(20 * time.Second)
			h.want("later", sid("denied"), sid("lasting"))
		})
	}
}

func TestRestart_TakesSecretsOutOfStoredInstances(t *testing.T) {
	const cookie = "Zk3vQ9xT2mLw8RbN5cYh"
	dir := t.TempDir()
	bubble(t, nil, func(c *registrator.Config) { c.DataDir, c.EnvMeta = dir, "all" }, func(t *testing.T, h *harness) {
		settings := func(c *enginetest.Container) {
			c.Labels["SERVICE_DEREGISTER"], c.Labels["SERVICE_BUILD"] = "never", cookie
			c.Env = []string{"SERVICE_COOKIE=" + cookie, "SERVICE_REGION=eu", "SERVICE_BUILD=" + cookie}
		}
		want := func(h *harness, values ...string) {
			t.Helper()
			h.pass(5 * time.Second)
			for _, name := range []string{"running", "ended"} {
				d, _ := h.rec.get(sid(name))
				testutil.Equal(t, []string{d.Meta["cookie"], d.Meta["region"], d.Meta["build"]}, values)
			}
			h.end()
		}
		h.web("running", "1000", settings)
		ended := h.web("ended", "1001", settings)
		h.pass(time.Second)
		h.eng.Die(ended, 0, false)
		want(h, cookie, "eu", cookie)
		want(startHarness(t, h.eng, func(c *registrator.Config) { c.DataDir = dir }), "", "eu", cookie)
		want(startHarness(t, h.eng, func(c *registrator.Config) { c.DataDir, c.StrictEnv = dir, true }), "", "", cookie)
	})
}
