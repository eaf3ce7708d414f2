package registrator

// inspectQueue holds the containers to be inspected: one inspect at a time for each, eight in all.
type inspectQueue struct {
	queue    []string
	queued   map[string]bool
	inflight map[string]uint64 // the seq with which each was sent
	repeat   map[string]bool   // to be inspected again after the one in flight
	seq      uint64
}

func newInspectQueue() *inspectQueue {
	return &inspectQueue{queued: map[string]bool{}, repeat: map[string]bool{}, inflight: map[string]uint64{}}
}

// enqueue asks for an inspect of id.
func (q *inspectQueue) enqueue(id string) {
	switch {
	case q.queued[id]:
	case q.inflight[id] != 0:
		q.repeat[id] = true
	default:
		q.queued[id] = true
		q.queue = append(q.queue, id)
	}
}

// next returns a container whose inspect may be sent now, and the number of that inspect.
func (q *inspectQueue) next() (id string, seq uint64, ok bool) {
	if len(q.queue) == 0 {
		q.queue = nil
	}
	if q.queue == nil || len(q.inflight) >= inspectWorkers {
		return "", 0, false
	}
	id, q.queue = q.queue[0], q.queue[1:]
	delete(q.queued, id)
	q.seq++
	q.inflight[id] = q.seq
	return id, q.seq, true
}

// done ends the inspect of id that was in flight.
func (q *inspectQueue) done(id string) {
	delete(q.inflight, id)
	if q.repeat[id] {
		delete(q.repeat, id)
		q.enqueue(id)
	}
}

// outdate makes the loop ignore the inspects of rec that were sent before an event, so that they do not undo its effect.
func (q *inspectQueue) outdate(rec *record) {
	q.seq++
	rec.validFrom = q.seq
}
