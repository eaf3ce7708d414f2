// Package proctree ends a process together with its descendants.
//
// It is for commands that must stay in their caller's process group. In a group of their own they could not read the
// terminal, and would outlive a supervisor's signal to the caller's group.
package proctree

import (
	"os"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

const poll = 20 * time.Millisecond

// Terminate sends SIGTERM to a child process and its descendants, and returns when all have ended. After grace it sends
// SIGKILL instead of waiting, also to those that were started meanwhile. It misses a process whose parent has ended
// before it was seen, such as a daemon. Without /proc it only sends SIGTERM to the child.
func Terminate(child *os.Process, grace time.Duration) {
	root, running := statOf(child.Pid)
	if !running || root.PPID != os.Getpid() {
		_ = child.Signal(syscall.SIGTERM) // it may have ended
		return
	}
	t := tree{root}.now()
	t.signal(syscall.SIGTERM)
	for end := time.Now().Add(grace); len(t) > 0 && time.Now().Before(end); t = t.now() {
		time.Sleep(poll)
	}
	t.signal(syscall.SIGKILL)
}

// tree has parents before their children, so that a script does not go on to its next step when one is ended.
type tree []procfs.ProcStat

func (t tree) signal(s syscall.Signal) {
	for _, p := range t {
		_ = syscall.Kill(p.PID, s) // it may have ended, or be another user's
	}
}

// now returns the processes of t that still run, and their descendants.
func (t tree) now() (running tree) {
	listed := map[int]bool{}
	for _, before := range t {
		if p, ok := statOf(before.PID); ok && p.Starttime == before.Starttime { // the kernel reuses IDs
			running, listed[p.PID] = append(running, p), true
		}
	}
	all, _ := procfs.AllProcs() // statOf has just read that directory
	children := map[int]tree{}
	for _, other := range all {
		if p, ok := statOf(other.PID); ok && !listed[p.PID] {
			children[p.PPID] = append(children[p.PPID], p)
		}
	}
	for i := 0; i < len(running); i++ {
		running = append(running, children[running[i].PID]...)
	}
	return running
}

func statOf(pid int) (stat procfs.ProcStat, running bool) {
	p, err := procfs.NewProc(pid)
	if err == nil {
		stat, err = p.Stat()
	}
	return stat, err == nil && stat.State != "Z"
}
