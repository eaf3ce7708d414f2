package crashes

import (
	"maps"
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

// Cause says how a container has crashed lately, or returns "".
func (b *Book) Cause(containerID string) string {
	b.causes.mu.Lock()
	defer b.causes.mu.Unlock()
	return b.causes.byID[containerID].text
}
