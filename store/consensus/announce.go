package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// The library sends a follower an empty request every one to two CommitTimeouts, for two purposes. It tells of commits, which
// a pipeline does sooner, so that clients need not wait for a change. And it keeps the contact while a heartbeat waits for a
// lost packet, on another connection. So a pipeline leaves these requests out while it has no news and heartbeats are prompt.
const (
	announcePause = 5 * time.Millisecond   // between two announcements; under load the next entries carry the news anyway
	idleAppend    = 100 * time.Millisecond // the CommitTimeout
	lateAfter     = 50 * time.Millisecond  // a heartbeat without a response is late
	waryFor       = 10 * time.Second       // after a late or failed heartbeat, to any follower
	maxQuiet      = 5 * time.Second        // so that a broken pipeline is found before a write needs it
)

// commitSource tells a leader's pipelines what is committed.
type commitSource interface {
	// nextCommit is closed when more entries have been committed, or the leader becomes wary.
	nextCommit() <-chan struct{}
	// commitIn returns the commit index, or 0 if the term has ended.
	commitIn(term uint64) uint64
	// wary reports whether a heartbeat has been late within waryFor, or heartbeats alone would leave a longer pause than
	// the library's requests do, or than Options.ContactLimit allows.
	wary() bool
}

func (l *Log) heartbeatIsLate() {
	already := l.wary()
	if l.lateAt.Store(new(time.Now())); !already {
		l.commits.Fire() // only the first time: each further request is another chance to stall behind a lost packet
	}
}

func (l *Log) wary() bool {
	at := l.lateAt.Load()
	late := at != nil && time.Since(*at) < waryFor
	pause := time.Duration(l.opt.Multiplier) * baseHeartbeat / 5 // the library's longest between two heartbeats
	rare := l.opt.ContactLimit == nil || pause+lateAfter > min(2*idleAppend, l.opt.ContactLimit())
	return late || rare
}

func (l *Log) nextCommit() <-chan struct{} { return l.commits.Wait() }

func (l *Log) commitIn(term uint64) uint64 {
	r := l.raft.Load()
	if r == nil {
		return 0
	}
	// The term is read last: an index from a later term may be of other entries than were sent.
	if index := r.CommitIndex(); r.CurrentTerm() == term {
		return index
	}
	return 0
}

// AppendEntries queues a request of the library, which does not use the future.
func (p *pipeline) AppendEntries(
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	p.sending.Lock()
	defer p.sending.Unlock()
	noNews := len(req.Entries) == 0 && req.LeaderCommitIndex <= p.sequel.LeaderCommitIndex
	routine := time.Since(p.askedAt) >= idleAppend // a handover repeats its request without a pause, and would spin
	if p.askedAt = time.Now(); noNews && routine && time.Since(p.sentAt) < maxQuiet && !p.leader.wary() {
		return nil, nil
	}
	p.sequel, p.sentAt = *req, time.Now()
	p.sequel.Entries = nil
	if n := len(req.Entries); n > 0 {
		p.sequel.PrevLogEntry, p.sequel.PrevLogTerm = req.Entries[n-1].Index, req.Entries[n-1].Term
		select {
		case p.sent <- struct{}{}: // another follower may have made them committed meanwhile
		default:
		}
	}
	return p.AppendPipeline.AppendEntries(req, resp)
}

// announceCommits runs until the pipeline is closed or broken.
func (p *pipeline) announceCommits() {
	for {
		next := p.leader.nextCommit()
		announced, err := p.announce()
		if err != nil {
			return // the library gets the same error with its next request
		}
		sent, paused := p.sent, (<-chan time.Time)(nil)
		if announced {
			next, sent, paused = nil, nil, time.After(announcePause)
		}
		select {
		case <-next:
		case <-sent:
		case <-paused:
		case <-p.closed:
			return
		}
	}
}

// announce sends the commit index if it is news, or in place of a late heartbeat. If the follower has not been sent all
// committed entries, the library is about to send them, and the index with them.
func (p *pipeline) announce() (announced bool, err error) {
	p.sending.Lock()
	defer p.sending.Unlock()
	index := p.leader.commitIn(p.sequel.Term)
	due := index > p.sequel.LeaderCommitIndex || index > 0 && p.leader.wary() && time.Since(p.sentAt) > idleAppend
	if !due || index > p.sequel.PrevLogEntry {
		return false, nil
	}
	p.sequel.LeaderCommitIndex, p.sentAt = index, time.Now()
	req := p.sequel
	_, err = p.AppendPipeline.AppendEntries(&req, new(raft.AppendEntriesResponse))
	return true, err
}
