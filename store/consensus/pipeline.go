package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/signal"
)

// pipeline passes answers on. After a refusal it closes itself, which ends a send that waits.
//
// The library then reads no more answers, but notices the refusal only between two sends. A send that waits for space in the
// queue of answers could wait until the leader changes. Until then the follower would get no entries, although heartbeats go on.
type pipeline struct {
	raft.AppendPipeline
	to      raft.ServerID
	leader  commitSource
	answers chan raft.AppendFuture
	close   sync.Once
	closed  chan struct{}
	running sync.WaitGroup

	sending signal.Mutex              // held during a send, and guards the next three
	sequel  raft.AppendEntriesRequest // without entries, and follows the last request (announce.go)
	askedAt time.Time                 // by the library
	sentAt  time.Time
	sent    chan struct{} // has one slot: entries have been sent
}

func newPipeline(p raft.AppendPipeline, to raft.ServerID, leader commitSource) *pipeline {
	w := &pipeline{AppendPipeline: p, to: to, leader: leader, answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	w.sent = make(chan struct{}, 1)
	w.running.Go(w.pass)
	w.running.Go(w.announceCommits)
	return w
}

// Consumer returns the answers in the order of the requests, up to the first refusal.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close ends the pipeline.
func (p *pipeline) Close() error {
	p.close.Do(func() { close(p.closed) })
	err := p.AppendPipeline.Close()
	p.running.Wait()
	return err
}

func (p *pipeline) pass() {
	for {
		var f raft.AppendFuture
		select {
		case f = <-p.AppendPipeline.Consumer():
		case <-p.closed:
			return
		}
		if a := f.Response(); checkResponder(p.to, a, nil) != nil {
			*a = raft.AppendEntriesResponse{} // raft reads no error here, only the response
		}
		select {
		case p.answers <- f:
		case <-p.closed:
			return
		}
		if a := f.Response(); !a.Success || a.Term > f.Request().Term {
			_ = p.AppendPipeline.Close()
			return
		}
	}
}
