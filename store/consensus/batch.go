package consensus

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/hashicorp/raft"

	"berth"
	"berth/internal/signal"
	"berth/store/command"
)

const (
	maxBatchEntries = 128 // also bounds one message to a follower that catches up
	maxBatchBytes   = 512 * 1024
	maxInFlight     = 3 // batches given to raft and not yet applied
	enqueueTimeout  = 5 * time.Second
)

// proposal is one command on its way into the log.
type proposal struct {
	data   []byte
	future raft.ApplyFuture
	err    error
	done   chan struct{}
}

// batcher makes one disk write of proposals that come at the same time. While the disk writes one batch, the next one collects
// proposals. So batches grow with the load, and a single writer never waits. Each proposal is a log entry of its own, because the
// entry's index becomes the version of the rows that it writes.
type batcher struct {
	queue  chan *proposal
	flight chan []*proposal
	ended  chan struct{} // closed when run has answered all that it gave to raft
	log    *Log
}

func newBatcher(l *Log) *batcher {
	return &batcher{
		queue: make(chan *proposal, 4*maxBatchEntries), flight: make(chan []*proposal, maxInFlight-1), ended: make(chan struct{}), log: l,
	}
}

// propose waits until the command has been applied here, and returns the FSM's answer.
func (b *batcher) propose(ctx context.Context, data []byte) (command.Result, error) {
	p := &proposal{data: data, done: make(chan struct{})}
	select {
	case b.queue <- p:
	case <-b.ended:
	case <-ctx.Done():
		return command.Result{}, ctx.Err()
	}
	select {
	case <-p.done:
	case <-b.ended:
		if !signal.Closed(p.done) {
			return command.Result{}, berth.ErrClosed
		}
	case <-ctx.Done():
		return command.Result{}, ctx.Err()
	}
	if p.err != nil {
		return command.Result{}, p.err
	}
	res, ok := p.future.Response().(command.Result)
	if !ok {
		return res, fmt.Errorf("raft gave %T for a command", p.future.Response())
	}
	return res, nil
}

// run moves proposals from the queue to raft until ctx ends. Those that still wait, or come later, are refused.
func (b *batcher) run(ctx context.Context) error {
	delivered := make(chan struct{})
	go func() {
		defer close(delivered)
		for f := range b.flight {
			b.deliver(f)
		}
	}()
	for {
		select {
		case <-ctx.Done():
			close(b.flight)
			<-delivered
			close(b.ended)
			return nil
		case p := <-b.queue:
			b.submit(b.gather(p))
		}
	}
}

// gather takes what else is queued, up to the limits of a batch. It lets other goroutines run once, since they may
// be about to queue more.
func (b *batcher) gather(first *proposal) []*proposal {
	props, size := []*proposal{first}, len(first.data)
	for yielded := false; len(props) < maxBatchEntries && size < maxBatchBytes; {
		select {
		case p := <-b.queue:
			props, size = append(props, p), size+len(p.data)
		default:
			if yielded {
				return props
			}
			yielded = true
			runtime.Gosched()
		}
	}
	return props
}

// submit gives raft all props, and returns when this server's disk has written. Raft could not write more
// earlier. deliver waits for the results.
func (b *batcher) submit(props []*proposal) {
	r := b.log.raft.Load()
	if r == nil {
		for _, p := range props {
			p.finish(berth.ErrNotLeader)
		}
		return
	}
	var written <-chan struct{}
	if b.log.disk != nil {
		written = b.log.disk.written.Wait()
	}
	deadline := time.Now().Add(enqueueTimeout)
	for _, p := range props {
		p.future = r.Apply(p.data, max(time.Millisecond, time.Until(deadline)))
	}
	b.flight <- props
	if written != nil {
		<-written
	}
}

// deliver waits until raft has applied or refused each proposal of a batch.
func (b *batcher) deliver(props []*proposal) {
	// Raft answers in order: once the last entry is applied, no future before it can block.
	last := len(props) - 1
	outcome, lastErr := raft.Future.Error, b.log.wait(props[last].future)
	if lastErr != nil {
		outcome = b.log.wait
		if b.log.disk != nil {
			b.log.disk.written.Fire()
		}
	}
	b.log.commits.Fire()
	for _, p := range props[:last] {
		p.finish(applyError(outcome(p.future)))
	}
	props[last].finish(applyError(lastErr))
}

func (p *proposal) finish(err error) {
	p.err = err
	close(p.done)
}

// applyError separates errors that mean "surely not written" (ErrNotLeader) from errors that leave it unknown.
func applyError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, raft.ErrEnqueueTimeout):
		return berth.ErrNotLeader
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrAbortedByRestore):
		return errUncertain
	case errors.Is(err, raft.ErrRaftShutdown):
		return berth.ErrClosed
	}
	return err
}

// errUncertain: this server lost the leadership during a write, and the write may still be applied.
var errUncertain = errors.New("leadership was lost while the write was committed: it may have been applied or not")
