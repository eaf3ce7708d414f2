package signal

import "sync"

// Wake marks work for the goroutine that receives from c, which has a buffer of one. It never
// blocks: calls before the next receive count as one.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Queue holds a limited number of items: when it is full the oldest ones are dropped.
type Queue[T any] struct {
	mu    sync.Mutex // guards items
	items []T
	wake  chan struct{}
	limit int
}

// NewQueue makes a queue for limit items.
func NewQueue[T any](limit int) *Queue[T] {
	return &Queue[T]{wake: make(chan struct{}, 1), limit: limit}
}

// Put adds items; it never blocks.
func (q *Queue[T]) Put(items ...T) {
	q.mu.Lock()
	q.items = append(q.items, items...)
	if over := len(q.items) - q.limit; over > 0 {
		q.items = append([]T(nil), q.items[over:]...)
	}
	q.mu.Unlock()
	Wake(q.wake)
}

// Wake returns a channel that gets a value after items were put. It is for one goroutine, which then calls Drain.
func (q *Queue[T]) Wake() <-chan struct{} { return q.wake }

// Drain removes and returns all items.
func (q *Queue[T]) Drain() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	items := q.items
	q.items = nil
	return items
}
