package proctree

import (
	"os"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

const poll = 20 * time.Millisecond

// terminate sends SIGTERM to the command and its descendants, and returns when all have ended. From the uptime killAt on
// it sends SIGKILL, also to those that were started meanwhile.
func (c *child) terminate(killAt time.Duration) {
	c.signalAll(syscall.SIGTERM)
	for uptime() < killAt && c.signalAll(0) {
		time.Sleep(poll)
	}
	for c.signalAll(syscall.SIGKILL) {
		time.Sleep(poll)
	}
	<-c.ended
}

// signalAll reports whether any process got the signal. Another user's does not. Without /proc it finds only the command.
func (c *child) signalAll(s syscall.Signal) (sent bool) {
	sent = c.process.Signal(s) == nil
	for _, pid := range descendants() {
		if pid != c.process.Pid && syscall.Kill(pid, s) == nil {
			sent = true
		}
	}
	return sent
}

// descendants lists those of this process that run. Parents come before their children, so that a script does not go on to
// its next step when one is ended.
func descendants() []int {
	if self, err := procfs.Self(); err != nil || self.PID != os.Getpid() { // /proc may be of another namespace
		return nil
	}
	all, _ := procfs.AllProcs() // Self has just read that directory
	children := map[int][]int{}
	for _, p := range all {
		if stat, err := p.Stat(); err == nil && (stat.State != "Z" || stat.NumThreads > 1) {
			children[stat.PPID] = append(children[stat.PPID], p.PID)
		}
	}
	found := children[os.Getpid()]
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
	}
	return found
}
