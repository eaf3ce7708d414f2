//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"berth/internal/client"
	"berth/test/bench/internal/benchkit"
)

// settle is the pause before a job, for the agent's delayed writes and its garbage collector.
const settle = 150 * time.Millisecond

// cost is what a job took, in the agent and in the commands that the job ran.
type cost struct {
	cpu, wall time.Duration
	peak      int64  // resident bytes
	resident  int64  // bytes of the agent before the job
	written   int64  // by the agent, to files and sockets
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
	before := benchkit.ThreadsCPU(a.process.Pid)
	resident, written := benchkit.Memory(a.process.Pid, "VmRSS"), benchkit.Written(a.process.Pid)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	a.commands = cost{}
	began := time.Now()
	err := job(ctx)
	c := cost{wall: time.Since(began), resident: resident, written: benchkit.Written(a.process.Pid) - written}
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		c.failure = "timeout " + timeout.String()
	case err != nil:
		return c, err
	}
	after, peak := benchkit.ThreadsCPU(a.process.Pid), benchkit.Memory(a.process.Pid, "VmHWM")
	if after == 0 || peak == 0 {
		return c, fmt.Errorf("%s has no schedstat or VmHWM: the agent has ended, or the kernel keeps none", proc)
	}
	c.cpu, c.peak = after-before+a.commands.cpu, peak+a.commands.peak
	return c, nil
}

// resetPeak sets VmHWM to the present resident size, see proc_pid_clear_refs(5).
func resetPeak(proc string) error { return os.WriteFile(proc+"/clear_refs", []byte("5"), 0) }
