package sidecar

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"berth/internal/signal"
)

// These are the limits of berth.service.
const (
	watchdog  = 20 * time.Second
	stopLimit = 20 * time.Second
)

// process is one run of the agent.
type process struct {
	cmd   *exec.Cmd
	began time.Time
	ready chan struct{}
	ended chan struct{}
	err   error // why it has ended

	silent atomic.Int32 // seconds without a message
}

// spawn starts the agent. A failure to do so is a process that has ended.
func spawn(cfg Config) *process {
	p := &process{began: time.Now(), ready: make(chan struct{}), ended: make(chan struct{})}
	path := filepath.Join(cfg.RuntimeDir, "berth-notify")
	_ = os.Remove(path) // of the last run; if it stays, ListenPacket says so
	notes, err := net.ListenPacket("unixgram", path)
	if err != nil {
		return p.end(err)
	}
	p.cmd = exec.Command(cfg.Command[0], cfg.Command[1:]...)
	p.cmd.Env = append(slices.Clone(cfg.Environ), "NOTIFY_SOCKET="+path, fmt.Sprint("WATCHDOG_USEC=", watchdog.Microseconds()))
	p.cmd.Stdout, p.cmd.Stderr = cfg.Stdout, cfg.Stderr
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C would make it leave its cluster
	if err := p.cmd.Start(); err != nil {
		return p.end(errors.Join(err, notes.Close()))
	}
	go p.listen(notes)
	go p.watch(cfg.second())
	go func() { p.end(errors.Join(p.cmd.Wait(), notes.Close())) }()
	return p
}

func (p *process) end(err error) *process {
	p.err = err
	close(p.ended)
	return p
}

// listen reads the agent's messages until the socket is closed; see sd_notify(3).
func (p *process) listen(notes net.PacketConn) {
	markReady := sync.OnceFunc(func() { close(p.ready) })
	for message := make([]byte, 4096); ; {
		n, _, err := notes.ReadFrom(message)
		if err != nil {
			return
		}
		p.silent.Store(0)
		if slices.Contains(strings.Split(string(message[:n]), "\n"), "READY=1") {
			markReady()
		}
	}
}

// watch ends a frozen agent. It counts ticks instead of reading the clock, because `docker pause` stops both processes.
func (p *process) watch(second time.Duration) {
	tick := time.NewTicker(second)
	defer tick.Stop()
	for {
		select {
		case <-p.ended:
			return
		case <-tick.C:
		}
		switch silent := time.Duration(p.silent.Add(1)) * time.Second; {
		case silent == watchdog:
			p.signal(syscall.SIGABRT) // which logs the stacks of all goroutines
		case silent > watchdog+2*time.Second:
			p.signal(syscall.SIGKILL)
		}
	}
}

func (p *process) signal(s os.Signal) {
	if !signal.Closed(p.ended) {
		_ = p.cmd.Process.Signal(s) // it has just ended
	}
}

// stop ends the agent without a leave. One that is not ready may not catch the signal for that yet, and has served nobody.
func (p *process) stop() {
	if signal.Closed(p.ready) {
		p.signal(syscall.SIGUSR2)
		select {
		case <-p.ended:
		case <-time.After(stopLimit):
		}
	}
	p.signal(syscall.SIGKILL)
	<-p.ended
}
