// Package benchkit has what the benchmarks share: statistics, the cost of a process, and set-up requests.
package benchkit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/client"
)

// Percentile is 0 without values.
func Percentile(values []float64, p int) float64 {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[len(values)*p/100]
}

// Median returns the median of one figure of the rounds.
func Median[T any](rounds []T, figure func(T) float64) float64 {
	var values []float64
	for _, r := range rounds {
		values = append(values, figure(r))
	}
	return Percentile(values, 50)
}

// number returns a field of a file, counted from the end of the text after. It is 0 if there is
// none, as when a process or thread has ended.
func number(path, after string, field int) (n int64) {
	data, _ := os.ReadFile(path)
	_, rest, _ := strings.Cut(string(data), after)
	if f := strings.Fields(rest); field < len(f) {
		n, _ = strconv.ParseInt(f[field], 10, 64)
	}
	return n
}

// Memory returns the bytes of a line of /proc/PID/status such as VmRSS, or 0.
func Memory(pid int, name string) int64 {
	return number(fmt.Sprintf("/proc/%d/status", pid), name+":", 0) << 10
}

// Written returns the bytes that a process has written to files and sockets, or 0.
func Written(pid int) int64 { return number(fmt.Sprintf("/proc/%d/io", pid), "wchar:", 0) }

// ThreadsCPU adds up the living threads of a process. schedstat counts nanoseconds, stat only clock ticks.
func ThreadsCPU(pid int) (total time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, path := range threads {
		total += time.Duration(number(path, "", 0))
	}
	return total
}

// CPU is the time that a process has used so far; 0 when pid is 0 or has gone.
func CPU(pid int) time.Duration { return statTime(pid, 11) }

// ChildrenCPU is the time of its children that have ended.
func ChildrenCPU(pid int) time.Duration { return statTime(pid, 13) }

// statTime adds a user time of proc_pid_stat(5) and the system time that follows it. Fields count
// from the end of the name in parentheses, which may have spaces.
func statTime(pid, field int) time.Duration {
	const tick = 10 * time.Millisecond
	stat := fmt.Sprintf("/proc/%d/stat", pid)
	return tick * time.Duration(number(stat, ") ", field)+number(stat, ") ", field+1))
}

// Poll calls try until it succeeds or ctx ends, and returns its last error.
func Poll(ctx context.Context, every time.Duration, try func() error) error {
	for {
		if err := try(); err == nil || backoff.Sleep(ctx, every) != nil {
			return err
		}
	}
}

// Client returns a client of the agent at addr that ignores berth's environment variables.
func Client(addr string) *client.Client {
	env := map[string]string{"BERTH_HTTP_ADDR": addr}
	return client.New(&client.Flags{}, func(names ...string) string { return env[names[0]] })
}
