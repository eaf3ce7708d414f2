package check

import (
	"container/heap"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"berth"
	"berth/internal/host/sockets"
	"berth/internal/signal"
)

// Task is a check that runs again and again.
type Task struct {
	Run      Runner
	Interval time.Duration // from the end of a run to the start of the next
	Report   func(Result)  // called after each run, on the goroutine of that run

	// QuickUntil is until when the task is also probed between its runs, as long as all results are
	// critical. A probe that fails is not reported.
	QuickUntil time.Time

	// Late, if set, is called again and again while a run waits for others that hang.
	Late func()
}

// Scheduler runs tasks. Each run has a goroutine, so that a slow check does not delay others. A task has at most one run at
// a time.
type Scheduler struct {
	wake  chan struct{}
	slots slots // a quarter of the file descriptors

	mu    sync.Mutex // guards the fields below
	queue jobQueue
	fresh int // how many tasks wait for the end of their first run
	quick int // how many tasks are probed
	ctx   context.Context
	wg    sync.WaitGroup
}

// Job is a started task.
type Job struct {
	s       *Scheduler
	task    Task
	at      time.Time // next run
	index   int       // in the queue; -1: not in it
	spread  float64   // 0 to 1: the part of the interval by which the second run may come earlier, at random
	ran     bool      // once at least
	due     time.Time // next regular run
	quick   bool      // is probed between its regular runs
	probe   bool      // the next run is a probe
	fast    bool      // the last run took less than promptRun
	prompt  bool      // it is fast, or was until one slow run that passed
	stopped bool
	cancel  context.CancelFunc // ends the present run
}

// First runs are spread over firstStep for each task that waits for its first run, and over firstMax at most.
const (
	firstStep = 2 * time.Millisecond
	firstMax  = time.Second
)

// NewScheduler starts nothing.
func NewScheduler() *Scheduler {
	return &Scheduler{wake: make(chan struct{}, 1), slots: newSlots(max(1, sockets.OpenFileLimit()/4))}
}

// Start runs task until Stop, the first time almost at once. It may be called before Run.
func (s *Scheduler) Start(task Task) *Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fresh++
	window := min(time.Duration(s.fresh)*firstStep, firstMax)
	j := &Job{s: s, task: task, index: -1, spread: float64(window) / float64(firstMax)}
	j.at = time.Now().Add(rand.N(min(window, max(task.Interval, 1))))
	if j.quick = time.Now().Before(task.QuickUntil); j.quick {
		s.quick++
	}
	s.push(j)
	return j
}

// Stop ends the task and cancels its present run, without waiting for the end of that. One more report may come.
func (j *Job) Stop() {
	j.s.mu.Lock()
	defer j.s.mu.Unlock()
	if j.stopped {
		return
	}
	j.stopped = true
	j.s.endQuick(j)
	if !j.ran {
		j.s.fresh--
		j.ran = true
	}
	if j.index >= 0 {
		heap.Remove(&j.s.queue, j.index)
	}
	if j.cancel != nil {
		j.cancel()
	}
}

func (s *Scheduler) push(j *Job) {
	heap.Push(&s.queue, j)
	if j.index == 0 {
		signal.Wake(s.wake)
	}
}

// Run runs the tasks until ctx ends and all runs have ended.
func (s *Scheduler) Run(ctx context.Context) error {
	s.mu.Lock()
	s.ctx = ctx
	s.mu.Unlock()
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(s.startDue())
		select {
		case <-ctx.Done():
			s.wg.Wait()
			return nil
		case <-s.wake:
		case <-timer.C:
		}
	}
}

// startDue starts the runs that are due and returns the time until the next one.
func (s *Scheduler) startDue() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for len(s.queue) > 0 && s.ctx.Err() == nil {
		j := s.queue[0]
		if wait := j.at.Sub(now); wait > 0 {
			return wait
		}
		heap.Pop(&s.queue)
		ctx, cancel := context.WithCancel(s.ctx)
		j.cancel = cancel
		s.wg.Go(func() { s.runOne(ctx, j) })
	}
	return time.Hour
}

// runInSlot returns the zero Result if ctx ends before there is a slot.
func (s *Scheduler) runInSlot(ctx context.Context, j *Job) Result {
	if _, waits := j.task.Run.(*aliasRunner); !waits {
		release, ok := s.slots.take(ctx, j.prompt, j.task.Late)
		if !ok {
			return Result{}
		}
		defer release()
	}
	began := time.Now()
	r := j.task.Run.Run(ctx)
	r.Took = time.Since(began)
	fast := r.Took < promptRun
	j.prompt, j.fast = fast || j.fast && r.Status == berth.StatusPassing, fast
	return r
}

func (s *Scheduler) runOne(ctx context.Context, j *Job) {
	r := s.runInSlot(ctx, j)
	counts := !j.probe || r.Status != berth.StatusCritical
	if ctx.Err() == nil && counts {
		j.task.Report(r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	j.cancel()
	j.cancel = nil
	if j.stopped {
		return
	}
	wait := j.task.Interval
	if !j.ran {
		j.ran = true
		s.fresh--
		// Checks that were started together are spread over the interval.
		wait -= time.Duration(rand.Float64() * j.spread * float64(wait))
	}
	now := time.Now()
	if counts {
		j.due = now.Add(wait)
	}
	s.plan(j, r, now)
	s.push(j)
}

type jobQueue []*Job

func (q jobQueue) Len() int           { return len(q) }
func (q jobQueue) Less(i, k int) bool { return q[i].at.Before(q[k].at) }
func (q jobQueue) Swap(i, k int) {
	q[i], q[k] = q[k], q[i]
	q[i].index, q[k].index = i, k
}

func (q *jobQueue) Push(x any) {
	j := x.(*Job)
	j.index = len(*q)
	*q = append(*q, j)
}

func (q *jobQueue) Pop() any {
	old := *q
	j := old[len(old)-1]
	old[len(old)-1] = nil
	*q = old[:len(old)-1]
	j.index = -1
	return j
}
