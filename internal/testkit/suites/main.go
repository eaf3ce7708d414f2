// Command suites runs targets of the Makefile, two at a time, and ends with one summary: what
// passed, what failed, and what was skipped and why.
//
//	go run ./internal/testkit/suites [-idle 'TARGET...'] TARGET...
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
	"strings"
	"sync"
	"syscall"
	"time"
)

// slots is how many suites run at once. With more, clusters under test lose their leaders.
const slots = 2

func main() {
	idle := flag.String("idle", "", "targets to run one after the other, on CPU time that the others leave")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	r := runner{make: cmp.Or(os.Getenv("MAKE"), "make"), out: os.Stdout}
	passed := r.runAll(ctx, flag.Args(), strings.Fields(*idle))
	stop()
	if !passed {
		os.Exit(1)
	}
}

type runner struct {
	make string
	out  io.Writer // takes concurrent writes
}

// runAll runs every target, prints the summary, and reports whether all passed.
func (r runner) runAll(ctx context.Context, targets, idle []string) bool {
	suites := make([]*suite, len(targets)+len(idle))
	var wg sync.WaitGroup
	wg.Go(func() {
		for i, target := range idle {
			suites[len(targets)+i] = r.run(ctx, target, "chrt", "--idle", "0")
		}
	})
	taken := make(chan struct{}, slots)
	for i, target := range targets {
		taken <- struct{}{}
		wg.Go(func() {
			suites[i] = r.run(ctx, target)
			<-taken
		})
	}
	wg.Wait()
	return summarize(r.out, suites)
}

// run runs one target. The binary is built already, and must not change under other suites.
func (r runner) run(ctx context.Context, target string, wrapper ...string) *suite {
	s := newSuite(target, r.out)
	if s.err = ctx.Err(); s.err != nil {
		return s
	}
	fmt.Fprintf(r.out, "==> make %s\n", target)
	argv := append(wrapper, r.make, "-s", "--no-print-directory", "-o", "build", "JSON=-json", target)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	began := time.Now()
	s.err = s.follow(cmd)
	s.took = time.Since(began)
	if s.err != nil {
		fmt.Fprintf(r.out, "\n==> make %s failed: %v\n%s\n", target, s.err, s.failureLog())
	}
	return s
}
