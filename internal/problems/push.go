package problems

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"berth/internal/backoff"
)

// PushPath is where a server's store hands a Push to the daemon, with the sender in the parameter "node".
const PushPath = "/internal/problems/push"

// Push is what a host sends to the leader.
type Push struct {
	Digest string
	Report *Report `json:",omitempty"` // nil renews the report with that digest
}

// Receipt is the response to a Push.
type Receipt struct {
	RenewAfter time.Duration // 0: the leader lacks the report
}

const (
	// lookEvery is the longest pause between two reports, for the findings that no event announces.
	lookEvery = 10 * time.Second

	// While events keep coming, reports take at most 1/lookShare of the time, within these bounds.
	lookShare  = 40
	minLookGap = 100 * time.Millisecond
	maxLookGap = time.Second
)

// Pusher keeps the leader's copy of a host's report current.
type Pusher struct {
	Leader  func() string // its address; "" if there is none, or this agent leads
	Report  func() *Report
	Changed func() <-chan struct{} // closed when the report or the leader may have changed
	Send    func(ctx context.Context, leader string, p Push) (Receipt, error)

	leader string
	digest string    // of the report that leader has; "" if that is not known
	since  time.Time // when leader got that report
	next   time.Time // of the renewal, or of the next attempt
	retry  backoff.Backoff
	costs  [4]time.Duration // of the last reports; the least counts, since the others include waits for a CPU
}

// Run works until ctx ends.
func (p *Pusher) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := p.Changed()
		p.step(ctx)
		gap := min(max(lookShare*slices.Min(p.costs[:]), minLookGap), maxLookGap)
		earliest := time.Now().Add(gap)
		_ = backoff.SleepOr(ctx, p.pause(), changed)
		_ = backoff.Sleep(ctx, time.Until(earliest))
	}
	return nil
}

// pause is the time until the next step, unless an event comes first.
func (p *Pusher) pause() time.Duration {
	switch {
	case p.leader == "":
		return lookEvery
	case p.digest == "":
		return time.Until(p.next)
	}
	// A new report often has a state that passes without an event, such as a replica that catches up. So the pause
	// grows with the report's age.
	return min(max(time.Since(p.since), Interval), lookEvery, time.Until(p.next))
}

func (p *Pusher) step(ctx context.Context) {
	if leader := p.Leader(); leader != p.leader {
		p.leader, p.digest, p.next = leader, "", time.Time{}
		p.retry = backoff.Backoff{Min: Interval, Max: maxRenewal}
	}
	due := !time.Now().Before(p.next)
	if p.leader == "" || p.digest == "" && !due {
		return
	}
	push, err := p.look()
	var receipt Receipt
	if err == nil && push.Digest == p.digest {
		if !due {
			return
		}
		receipt, err = p.Send(ctx, p.leader, Push{Digest: push.Digest})
	}
	if err == nil && receipt.RenewAfter <= 0 {
		receipt, err = p.Send(ctx, p.leader, push)
	}
	if err != nil || receipt.RenewAfter <= 0 { // the leader then polls, as an older one always does
		p.digest, p.next = "", time.Now().Add(p.retry.Next())
		return
	}
	if push.Digest != p.digest {
		p.since = time.Now()
	}
	p.digest, p.next = push.Digest, time.Now().Add(receipt.RenewAfter)
	p.retry.Reset()
}

func (p *Pusher) look() (Push, error) {
	began := time.Now()
	report := p.Report()
	Sort(report.Problems)
	data, err := json.Marshal(report)
	copy(p.costs[1:], p.costs[:])
	p.costs[0] = time.Since(began)
	return Push{fmt.Sprintf("%.16x", sha256.Sum256(data)), report}, err
}
