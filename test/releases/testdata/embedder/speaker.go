//go:build since040

package embedder

import (
	"time"

	"berth"
	"berth/store"
)

// Speaker has what SpeakFor needed in 0.4.0 and 0.5.0.
type Speaker interface {
	Services() []*berth.ServiceInstance
	Checks() []*berth.Check
	Refusal(id string) string
	Awaits(source string) bool
	Written() bool
	Waiting() time.Duration
	WatchEntries() <-chan struct{}
}

// CountingSpeaker has what SpeakFor needed in 0.6.0.
type CountingSpeaker interface {
	Speaker
	Rounds() uint64
}

func Speak(l *store.Live, plain Speaker, counting CountingSpeaker) {
	l.SpeakFor(plain)
	l.SpeakFor(counting)
	methodValue, methodExpression := l.SpeakFor, (*store.Live).SpeakFor
	methodValue(plain)
	methodExpression(l, counting)
}
