package store

import (
	"context"
	"net/http"
	"sync"
	"time"

	"berth/store/consensus"
)

// serverStatus is a server's response to GET /internal/store/stats.
type serverStatus struct {
	consensus.Progress
	CommitIndex uint64         // 0 from servers of 0.1.0
	Lag         *time.Duration // nil from servers of 0.1.0
	Now         int64          // its wall clock in Unix nanoseconds; 0 from servers before 0.3.0
}

func (s serverStatus) leads() bool { return s.LastContact == 0 }

func (p here) serveProgress(w http.ResponseWriter, r *http.Request) {
	progress, lag := p.raft.Progress(), p.lastContact()
	if p.askedByForeignLeader(r) {
		progress.LastContact = -1
	}
	answerJSON(w, serverStatus{progress, p.raft.CommitIndex(), &lag, time.Now().UnixNano()})
}

const surveyTimeout = time.Second

// surveyor asks servers for their status. Its owner calls requests.Wait at the end: a request may
// outlast its survey.
type surveyor struct {
	*cluster
	requests sync.WaitGroup
}

// survey returns, by address, the responses that arrive within surveyTimeout and before abort is
// closed.
func (s *surveyor) survey(
	ctx context.Context, abort <-chan struct{}, addrs ...string,
) map[string]serverStatus {
	type response struct {
		addr   string
		status serverStatus
		err    error
	}
	responses := make(chan response, len(addrs))
	for _, addr := range addrs {
		s.requests.Go(func() {
			r := response{addr: addr}
			r.err = s.callJSON(ctx, http.MethodGet, addr, "/internal/store/stats",
				nil, &r.status, probeTimeout)
			responses <- r
		})
	}
	timeout := time.After(surveyTimeout)
	all := make(map[string]serverStatus, len(addrs))
	for range addrs {
		select {
		case r := <-responses:
			if r.err == nil {
				all[r.addr] = r.status
			}
		case <-timeout:
			return all
		case <-abort:
			return all
		}
	}
	return all
}
