package crashes

import (
	"iter"
	"strings"
	"time"

	"berth/internal/problems"
	"berth/registrator/internal/engine"
)

// Running yields the containers that run, each with the names of its services.
type Running = iter.Seq2[*engine.Container, []string]

// JudgeStart counts a failed start as a crash, once, unless one of others has replaced the container already. c is its
// latest inspect. explain returns what is to stand before the engine's error.
func (b *Book) JudgeStart(sub Subject, c *engine.Container, others Running, explain func() string, now time.Time) {
	e, failure := b.ending(sub.ID), c.State.StartError
	if c.State.Running || c.State.Dead {
		e.startError = ""
		return
	}
	if failure == "" || failure == e.startError {
		return
	}
	e.startError = failure
	crash := b.open[sub.ID]
	if crash == nil {
		crash = &problems.Crash{
			ContainerID: sub.ID, Container: c.Name, ExitCode: c.State.ExitCode, Count: 1,
			Since: now, Last: c.Created, Services: sub.Services(),
		}
		if c.State.Finished.After(c.Created) {
			crash.Last = c.State.Finished
		}
		if len(crash.Services) == 0 || c.OneOff() || c.AutoRemove || b.hasSuccessor(crash, others) {
			return
		}
		b.add(crash, c)
	}
	crash.Dismissed = crash.Dismissed && strings.HasSuffix(crash.StartError, failure)
	crash.StartError = explain() + failure
	b.changed()
}

func (b *Book) hasSuccessor(crash *problems.Crash, others Running) bool {
	for c, services := range others {
		if b.replaces(c, services, crash) {
			return true
		}
	}
	return false
}
