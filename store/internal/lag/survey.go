package lag

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"berth/store/consensus"
	"berth/store/internal/rpc"
)

// Status is a server's response to GET /internal/store/stats.
type Status struct {
	consensus.Progress
	CommitIndex uint64         // 0 from servers of 0.1.0
	Lag         *time.Duration // nil from servers of 0.1.0
	Now         int64          // its wall clock in Unix nanoseconds; 0 from servers before 0.3.0
	Voters      []string       // IDs; nil from servers up to 0.5.0
	Unwritable  bool           `json:",omitempty"` // its disk is full or read-only; false from servers up to 0.6.0
}

func (s Status) leads() bool { return s.LastContact == 0 }

// Ask gets the status of the server at an address.
func Ask(ctx context.Context, client *rpc.Client, addr string, limit time.Duration) (status Status, err error) {
	err = client.CallJSON(ctx, http.MethodGet, addr, "/internal/store/stats", nil, &status, limit)
	return status, err
}

// SurveyTimeout is how long a survey waits for responses.
const SurveyTimeout = time.Second

// Surveyor asks servers for their status.
type Surveyor struct {
	client   *rpc.Client
	requests sync.WaitGroup
}

// NewSurveyor starts nothing. Its owner calls Wait at the end.
func NewSurveyor(client *rpc.Client) *Surveyor { return &Surveyor{client: client} }

// Wait returns when all requests have ended: one may outlast its survey.
func (s *Surveyor) Wait() { s.requests.Wait() }

// Survey returns, by address, the responses that arrive within SurveyTimeout and before abort is
// closed.
func (s *Surveyor) Survey(
	ctx context.Context, abort <-chan struct{}, addrs ...string,
) map[string]Status {
	type response struct {
		addr   string
		status Status
		err    error
	}
	responses := make(chan response, len(addrs))
	for _, addr := range addrs {
		s.requests.Go(func() {
			status, err := Ask(ctx, s.client, addr, rpc.ProbeTimeout)
			responses <- response{addr, status, err}
		})
	}
	timeout := time.After(SurveyTimeout)
	all := make(map[string]Status, len(addrs))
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

// BetterServer picks a current server by the last two surveys. It returns "" when source is
// current, or no server is.
func BetterServer(source string, latest, previous map[string]Status) string {
	var due uint64 // every server has had the time between the surveys to store this
	for _, status := range previous {
		if status.leads() {
			due = status.LastIndex
		}
	}
	var current []string
	for addr, status := range latest {
		ok := status.LastContact >= 0 && status.LastContact < Limit && status.LastIndex >= due
		if status.Lag != nil {
			ok = *status.Lag < Limit
		}
		if ok && addr == source {
			return ""
		}
		if ok {
			current = append(current, addr)
		}
	}
	if len(current) == 0 {
		return ""
	}
	return current[rand.IntN(len(current))]
}
