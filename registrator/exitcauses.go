package registrator

import (
	"maps"
	"strings"
	"sync"
	"time"
)

// exitCauseAge is how long the agent may take to deregister a crashed container's instances and
// still get the cause into the history.
const exitCauseAge = time.Hour

// exitCauses remembers how containers crashed. It has its own lock, because the agent asks while
// it holds one.
type exitCauses struct {
	mu   sync.Mutex
	byID map[string]exitCause
}

type exitCause struct {
	text string
	at   time.Time
}

func (e *exitCauses) put(containerID, text string, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byID == nil {
		e.byID = map[string]exitCause{}
	}
	maps.DeleteFunc(e.byID, func(_ string, c exitCause) bool { return now.Sub(c.at) > exitCauseAge })
	e.byID[containerID] = exitCause{text, now}
}

func (e *exitCauses) forget(containerID string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.byID, containerID)
}

// ExitCause says how the container crashed whose instances have this berth.MetaOwner; "" if it
// did not.
func (r *Registrator) ExitCause(owner string) string {
	_, rest, _ := strings.Cut(owner, "/")
	containerID, _, _ := strings.Cut(rest, "/")
	r.exitCauses.mu.Lock()
	defer r.exitCauses.mu.Unlock()
	return r.exitCauses.byID[containerID].text
}
