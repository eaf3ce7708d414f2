// Command suites runs targets of the Makefile, one for each CPU at a time, and ends with one summary: what
// passed, what failed, what was skipped and why, and how long each took. No target starts after a failure.
// Targets after the word "then" wait until all earlier ones have ended.
//
//	go run ./internal/testkit/suites [-keep-going] TARGET... [then TARGET...]...
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// barrier separates targets that must not run at the same time.
const barrier = "then"

func main() {
	keepGoing := flag.Bool("keep-going", false, "start the remaining targets after a failure too")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	r := runner{make: cmp.Or(os.Getenv("MAKE"), "make"), out: os.Stdout, slots: runtime.GOMAXPROCS(0), keepGoing: *keepGoing}
	passed := r.runAll(ctx, flag.Args())
	stop()
	if !passed {
		os.Exit(1)
	}
}

type runner struct {
	make      string
	out       io.Writer // takes concurrent writes
	slots     int       // suites at once; with more than there are CPUs, clusters under test lose their leaders
	keepGoing bool
}

// runAll starts the targets in order, prints the summary, and reports whether all passed.
func (r runner) runAll(ctx context.Context, targets []string) bool {
	var (
		suites []*suite
		wg     sync.WaitGroup
		failed atomic.Bool
	)
	taken := make(chan struct{}, r.slots)
	for _, target := range targets {
		if target == barrier {
			wg.Wait()
			continue
		}
		s := newSuite(target, r.out)
		suites = append(suites, s)
		taken <- struct{}{}
		s.notRun = failed.Load() && !r.keepGoing
		wg.Go(func() {
			if !s.notRun && !r.run(ctx, s) {
				failed.Store(true)
			}
			<-taken
		})
	}
	wg.Wait()
	return summarize(r.out, suites)
}

// run runs one target, and reports whether it passed. The binary is built already, and must not change under other suites.
func (r runner) run(ctx context.Context, s *suite) bool {
	if s.err = ctx.Err(); s.err != nil {
		return false
	}
	_, _ = fmt.Fprintf(r.out, "==> make %s\n", s.target)
	cmd := exec.CommandContext(ctx, r.make, "-s", "--no-print-directory", "-o", "build", "JSON=-json", s.target)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	began := time.Now()
	s.err = s.follow(cmd)
	s.took = time.Since(began)
	if s.err != nil {
		_, _ = fmt.Fprintf(r.out, "\n==> make %s failed: %v\n%s\n", s.target, s.err, s.failureLog())
	}
	return s.err == nil
}
