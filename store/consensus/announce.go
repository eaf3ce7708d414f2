package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// The library tells followers of a commit only with the next entries, or after one to two
// CommitTimeouts. Until then neither they nor the clients that follow them see the change. So a
// pipeline sends the library's empty request as soon as there is a commit to tell of.

// announcePause spaces these requests. Under load the next entries carry the news anyway.
const announcePause = 5 * time.Millisecond

// idleAppend is the CommitTimeout. At twice the library's default, it halves an idle leader's empty requests.
const idleAppend = 100 * time.Millisecond

// commitSource tells a leader's pipelines what is committed.
type commitSource interface {
	// nextCommit is closed when more entries have been committed.
	nextCommit() <-chan struct{}
	// commitIn returns the commit index, or 0 if the term has ended.
	commitIn(term uint64) uint64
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

// AppendEntries queues a request of the library.
func (p *pipeline) AppendEntries(
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	p.sending.Lock()
	defer p.sending.Unlock()
	p.sequel = *req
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
func (p *pipeline) announceCommits(commits commitSource) {
	for {
		next := commits.nextCommit()
		announced, err := p.announce(commits)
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

// announce sends the commit index if it is news. If the follower has not been sent all committed
// entries, the library is about to send them, and the index with them.
func (p *pipeline) announce(commits commitSource) (announced bool, err error) {
	p.sending.Lock()
	defer p.sending.Unlock()
	index := commits.commitIn(p.sequel.Term)
	if index <= p.sequel.LeaderCommitIndex || index > p.sequel.PrevLogEntry {
		return false, nil
	}
	p.sequel.LeaderCommitIndex = index
	req := p.sequel
	_, err = p.AppendPipeline.AppendEntries(&req, new(raft.AppendEntriesResponse))
	return true, err
}
