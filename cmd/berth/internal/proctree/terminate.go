package proctree

import (
	"os"
	"syscall"
	"time"

	"berth/internal/host/boot"
	"berth/internal/host/platform"
)

const poll = 20 * time.Millisecond

// terminate sends SIGTERM to the command and its descendants, and returns when all have ended. From the uptime killAt on
// it sends SIGKILL, also to those that were started meanwhile.
func (c *child) terminate(killAt time.Duration) {
	c.signalAll(syscall.SIGTERM)
	for boot.Uptime() < killAt && c.signalAll(0) {
		time.Sleep(poll)
	}
	for c.signalAll(syscall.SIGKILL) {
		time.Sleep(poll)
	}
	<-c.ended
}

// signalAll reports whether any process got the signal. Another user's does not. Without /proc it finds only the command.
func (c *child) signalAll(s syscall.Signal) (sent bool) {
	c.noteDescendants()
	sent = c.process.Signal(s) == nil
	for _, pid := range c.descendants() {
		if pid != c.process.Pid && syscall.Kill(pid, s) == nil {
			sent = true
		}
	}
	return sent
}

// processID has the start time, since the kernel reuses PIDs.
type processID struct {
	pid     int
	started uint64
}

// process is one that runs, and is no zombie.
type process struct {
	processID
	parent int
}

// noteDescendants lets descendants find processes after their parents have ended. Linux makes such orphans children of the
// supervisor, so it needs no notes.
func (c *child) noteDescendants() {
	if !platform.Linux {
		c.descendants()
	}
}

// descendants lists those of this process that run, including orphans that its last call has seen. Parents come before
// their children, so that a script does not go on to its next step when one is ended.
func (c *child) descendants() (pids []int) {
	self, children := os.Getpid(), map[int][]processID{}
	all, ours := processes(), map[int]bool{}
	for _, p := range all {
		ours[p.pid] = c.known[p.processID]
	}
	for _, p := range all {
		if ours[p.pid] && !ours[p.parent] {
			p.parent = self
		}
		children[p.parent] = append(children[p.parent], p.processID)
	}
	c.known = map[processID]bool{}
	for queue := children[self]; len(queue) > 0; queue = queue[1:] {
		p := queue[0]
		c.known[p], pids = true, append(pids, p.pid)
		queue = append(queue, children[p.pid]...)
	}
	return pids
}
