package registrator_test

import (
	"testing"
	"time"

	"berth/registrator/enginetest"
)

func TestServerError_HidesTheKindOfEngineOnlyIfItLasts(t *testing.T) {
	// Host networking is registered unless /info says "rootless" and /version does not say "Podman".
	for _, c := range []struct {
		path  string
		later int
		want  []string
	}{{"/info", 0, nil}, {"/info", 502, []string{sid("web")}}, {"/version", 0, []string{sid("web")}}, {"/version", 502, nil}} {
		bubble(t, func(e *enginetest.Engine) {
			e.SetRootless()
			e.FailInspect(c.path, 502)
			if c.path == "/version" {
				e.SetPodman()
			}
		}, nil, func(t *testing.T, h *harness) {
			h.web("web", "1000", func(c *enginetest.Container) { c.NetworkMode, c.Exposed = "host", []string{"80/tcp"} })
			h.pass(2 * time.Second)
			h.eng.FailInspect(c.path, c.later)
			h.pass(30 * time.Second)
			h.want(c.path, c.want...)
		})
	}
}

func TestServerError_HidesAPodOnlyIfItLasts(t *testing.T) {
	bubble(t, (*enginetest.Engine).SetPodman, nil, func(t *testing.T, h *harness) {
		h.eng.SetAPI("4.41", "1.0") // admits the version in the paths of Podman's own API
		release := h.eng.HangInspect("")
		paths := map[string]string{}
		for name, status := range map[string]int{"passing": 500, "lasting": 500, "denied": 403} {
			paths[name] = "/libpod/containers/" + h.web(name, "1000") + "/json"
			h.eng.SetResponse(paths[name], "{}")
			h.eng.FailInspect(paths[name], status)
		}
		release()
		h.pass(2 * time.Second)
		h.want("during the errors", sid("denied"))
		h.eng.FailInspect(paths["passing"], 0)
		h.pass(20 * time.Second)
		h.want("later", sid("denied"), sid("lasting"), sid("passing"))
	})
}
