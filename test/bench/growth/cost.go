//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"berth/internal/client"
)

// settle is the pause before a job, for the agent's delayed writes and its garbage collector.
const settle = 150 * time.Millisecond

// cost is what a job took, in the agent and in the commands that the job ran.
type cost struct {
	cpu, wall time.Duration
	peak      int64  // resident bytes
	failure   string // printed in place of the CPU time
}

// measure runs a job. A timeout is a result, not an error.
func (a *agent) measure(ctx context.Context, timeout time.Duration, job func(context.Context) error) (cost, error) {
	// A job of milliseconds must not pay for the garbage of the work before it.
	if err := a.admin.Get(ctx, "/debug/pprof/heap", client.Query("gc", "1"), nil); err != nil {
		return cost{}, err
	}
	time.Sleep(settle)
	proc := fmt.Sprintf("/proc/%d", a.process.Pid)
	if err := resetPeak(proc); err != nil {
		return cost{}, err
	}
	before, err := cpuTime(proc)
	if err != nil {
		return cost{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	a.commands = cost{}
	began := time.Now()
	err = job(ctx)
	c := cost{wall: time.Since(began)}
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		c.failure = "timeout " + timeout.String()
	case err != nil:
		return c, err
	}
	after, err := cpuTime(proc)
	if err != nil {
		return c, err
	}
	peak, err := peakMemory(proc)
	c.cpu, c.peak = after-before+a.commands.cpu, peak+a.commands.peak
	return c, err
}

// cpuTime adds up the threads of a process. schedstat counts nanoseconds, stat only clock ticks.
func cpuTime(proc string) (time.Duration, error) {
	files, err := filepath.Glob(proc + "/task/*/schedstat")
	if err != nil || len(files) == 0 {
		return 0, fmt.Errorf("%s has no schedstat: the agent has ended, or the kernel keeps none", proc)
	}
	var sum time.Duration
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // the thread has ended
		}
		var ns int64
		if _, err := fmt.Sscan(string(text), &ns); err != nil {
			return 0, fmt.Errorf("%s: %w", file, err)
		}
		sum += time.Duration(ns)
	}
	return sum, nil
}

// resetPeak sets VmHWM to the present resident size, see proc_pid_clear_refs(5).
func resetPeak(proc string) error { return os.WriteFile(proc+"/clear_refs", []byte("5"), 0) }

func peakMemory(proc string) (int64, error) {
	status, err := os.ReadFile(proc + "/status")
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kB int64
	if _, err := fmt.Sscan(rest, &kB); err != nil {
		return 0, fmt.Errorf("VmHWM in %s/status: %w", proc, err)
	}
	return kB << 10, nil
}
