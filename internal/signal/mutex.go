package signal

import "sync"

// Mutex is a lock that may be held while waiting for the network or a timer. A goroutine that waits for a sync.Mutex
// stops the clock of testing/synctest, so in a simulation such a holder would never go on. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

func (m *Mutex) slot() chan struct{} {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

// Lock waits for the lock.
func (m *Mutex) Lock() { m.slot() <- struct{}{} }

// TryLock takes the lock if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool {
	select {
	case m.slot() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock releases the lock, which must be held.
func (m *Mutex) Unlock() {
	select {
	case <-m.slot():
	default:
		panic("signal: unlock of an unlocked Mutex")
	}
}
