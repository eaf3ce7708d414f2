package crashes

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/registrator/internal/engine"
)

// host is a Book whose engine has just connected. Its tests run on synctest's clock.
type host struct {
	*Book
	saves int
}

func newHost() *host {
	h := &host{}
	h.Book = New(engine.NewClock(), func() { h.saves++ })
	h.Connected(time.Now())
	return h
}

// started returns a container that was created a second from now, and has run for a minute since.
func started(name string) *engine.Container {
	time.Sleep(time.Second)
	c := &engine.Container{Created: time.Now(), State: engine.State{Running: true, Started: time.Now()}}
	c.ID, c.Name = fmt.Sprint(name, time.Now().Unix()), name
	time.Sleep(time.Minute)
	return c
}

func web(c *engine.Container) Subject {
	return Subject{ID: c.ID, InService: true, Services: func() []string { return []string{"web"} }}
}

func (h *host) event(c *engine.Container, action, signal string) {
	h.Note(&engine.Event{ID: c.ID, Action: action, At: time.Now(), Attrs: map[string]string{"signal": signal}}, c, time.Now())
}

func exit(c *engine.Container, code int) {
	c.State.Running, c.State.ExitCode, c.State.Finished = false, code, time.Now()
}

func (h *host) die(c *engine.Container, code int) *engine.Container {
	exit(c, code)
	h.event(c, "die", "")
	h.JudgeEnd(web(c), c, false, time.Now())
	return c
}

func (h *host) list() []problems.Crash {
	return h.List(func(string) time.Duration { return 0 })
}

func (h *host) names() (names []string) {
	for _, crash := range h.list() {
		names = append(names, crash.Container)
	}
	return names
}

func TestJudgeEnd_ACrashIsAnEndThatNobodyAskedFor(t *testing.T) {
	for name, c := range map[string]struct {
		before, signal string
		code           int
		crash          bool
	}{
		"an error":               {code: 1, crash: true},
		"a clean exit":           {code: 0},
		"killed by the kernel":   {before: "oom", code: 137, crash: true},
		"docker stop":            {before: "kill", signal: "15", code: 1},
		"a stop that timed out":  {before: "kill", signal: "9", code: 137},
		"an error on a reload":   {before: "kill", signal: "1", code: 1, crash: true},
		"killed without a trace": {code: 137, crash: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, container := newHost(), started("a")
				h.event(container, c.before, c.signal)
				h.die(container, c.code)
				testutil.Equal(t, len(h.list()) == 1, c.crash)
				testutil.Equal(t, h.saves > 0, c.crash)
				testutil.Equal(t, h.Cause(container.ID) != "", c.crash)
				testutil.Equal(t, h.NewRun(container.ID), c.crash)
				testutil.Equal(t, h.NewRun(container.ID), false)
			})
		})
	}
}

func TestJudgeEnd_WithoutEventsAKillMayHaveBeenAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, killed, failed, idle := newHost(), started("killed"), started("failed"), started("idle")
		exit(killed, 137)
		exit(failed, 1)
		exit(idle, 1)
		h.JudgeEnd(web(failed), failed, false, time.Now())
		testutil.Equal(t, h.names(), []string(nil)) // its events may still come
		time.Sleep(2 * engine.MissedAfter)
		notInService := web(idle)
		notInService.InService = false
		h.JudgeEnd(notInService, idle, false, time.Now())
		h.JudgeEnd(web(killed), killed, false, time.Now())
		h.JudgeEnd(web(failed), failed, false, time.Now())
		testutil.Equal(t, h.names(), []string{"failed"})
	})
}

func TestNote_ALateEventCorrectsACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		c := h.die(started("a"), 137)
		h.event(c, "oom", "")
		testutil.Equal(t, h.list()[0].OOM, true)
		h.event(c, "stop", "")
		testutil.Equal(t, h.names(), []string(nil))
		testutil.Equal(t, h.Cause(c.ID), "")
	})
}

func TestCloseReplaced_OneSuccessorClosesOneCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, older := newHost(), started("older")
		a, b := started("a"), started("b")
		h.die(a, 1)
		h.die(b, 1)
		h.CloseReplaced(older, []string{"web"})
		h.CloseReplaced(started("db"), []string{"db"})
		testutil.Equal(t, h.names(), []string{"a", "b"})
		next := started("b")
		h.CloseReplaced(next, []string{"web"})
		h.CloseReplaced(next, []string{"web"}) // as after its restart
		testutil.Equal(t, h.names(), []string{"a"})
	})
}

func TestList_ARestartPolicyMustKeepItUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		c := h.die(started("a"), 1)
		time.Sleep(time.Second)
		c.State.Running, c.State.Started, c.Restarts = true, time.Now(), 1
		h.JudgeEnd(web(c), c, false, time.Now())
		testutil.Equal(t, len(h.List(func(string) time.Duration { return recovery })), 1)
		testutil.Equal(t, len(h.List(func(string) time.Duration { return recovery + time.Second })), 0)
	})
}

func TestJudgeStart_ADismissalOutlastsTheAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, c := newHost(), started("a")
		exit(c, 128)
		judge := func(failure string) {
			c.State.StartError = failure
			h.JudgeStart(web(c), c, func(func(*engine.Container, []string) bool) {}, func() string { return "why: " }, time.Now())
		}
		judge("port is already allocated")
		testutil.Equal(t, h.list()[0].StartError, "why: port is already allocated")
		h.Dismiss(c.ID)
		saved, _ := h.Saved()

		h = &host{Book: New(engine.NewClock(), func() {})}
		h.Restore(saved, time.Time{})
		h.Connected(time.Now())
		judge("port is already allocated")
		testutil.Equal(t, h.names(), []string(nil))
		judge("no such network")
		testutil.Equal(t, h.names(), []string{"a"})
		testutil.Equal(t, h.list()[0].Last.Equal(saved[0].Last), true)
	})
}

func TestBook_IsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		var all []*engine.Container
		for i := range maxCrashes + 1 {
			all = append(all, started(fmt.Sprint("c", i, "-")))
		}
		for _, c := range all {
			time.Sleep(time.Second)
			c.AutoRemove = true
			h.JudgeEnd(web(c), h.die(c, 1), true, time.Now())
			h.Forget(c.ID)
		}
		testutil.Equal(t, len(h.names()), maxCrashes)
		testutil.Equal(t, h.names()[0], "c1-")
		testutil.Equal(t, len(h.endings), 0)
	})
}
