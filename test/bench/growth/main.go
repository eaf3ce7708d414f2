//go:build linux

// Command growth measures how an agent's CPU time and peak memory grow with the size of the work.
// It runs each scenario on a new single server, at the usual size and at ten times that, with ACLs
// off and with default deny:
//
//	go run ./test/bench/growth -baseline /usr/bin/berth -only sessions bin/berth
//
// One client sends one request at a time, so that no two requests share a disk write.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// factor is how many times larger the large size is.
const factor = 10

type options struct {
	binaries []string // the baseline, if there is one, comes first
	only     *regexp.Regexp
	runs     int
	port     int
	timeout  time.Duration
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	o, err := parse()
	if err == nil {
		err = run(ctx, o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "growth:", err)
		os.Exit(1)
	}
}

func parse() (o options, err error) {
	baseline := flag.String("baseline", "", "an older berth to measure in the same run")
	only := flag.String("only", "", "regular expression for the names of the scenarios to run")
	flag.IntVar(&o.runs, "runs", 1, "runs of each scenario; the median is printed")
	flag.IntVar(&o.port, "port", 24800, "first of five ports on 127.0.0.1")
	flag.DurationVar(&o.timeout, "timeout", 20*time.Second, "time limit of one job")
	flag.Parse()
	if flag.NArg() != 1 || o.runs < 1 {
		return o, errors.New("usage: growth [options] BERTH; -h lists the options")
	}
	if *baseline != "" {
		o.binaries = append(o.binaries, *baseline)
	}
	o.binaries = append(o.binaries, flag.Arg(0))
	o.only, err = regexp.Compile(*only)
	return o, err
}

func run(ctx context.Context, o options) error {
	all := slices.Concat(scenarios(), backgroundScenarios(), configScenarios())
	chosen := slices.DeleteFunc(all, func(s scenario) bool { return !o.only.MatchString(s.name) })
	if len(chosen) == 0 {
		return fmt.Errorf("no scenario matches %q", o.only)
	}
	printHeader(os.Stdout, len(o.binaries) > 1)
	for _, s := range chosen {
		for _, acls := range []bool{false, true} {
			if acls && s.noACLs {
				continue
			}
			rows, err := measure(ctx, o, s, acls)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			for _, r := range rows {
				r.print(os.Stdout)
			}
		}
	}
	return nil
}

// measure runs a scenario on all binaries at both sizes, in turns. It returns a row for each job.
func measure(ctx context.Context, o options, s scenario, acls bool) ([]row, error) {
	rows := make([]row, len(s.jobs))
	for i, j := range s.jobs {
		rows[i] = row{job: j, size: s.size, acls: acls, builds: make([]samples, len(o.binaries))}
	}
	for range o.runs {
		for b, binary := range o.binaries {
			for large, size := range []int{s.size, s.size * factor} {
				costs, err := runScenario(ctx, o, s, binary, size, acls)
				if err != nil {
					return nil, fmt.Errorf("%s at size %d: %w", binary, size, err)
				}
				for i, c := range costs {
					rows[i].builds[b][large] = append(rows[i].builds[b][large], c)
				}
			}
		}
	}
	return rows, nil
}

// runScenario returns the cost of each job. A job builds on those before it, so none runs after a
// timeout.
func runScenario(ctx context.Context, o options, s scenario, binary string, size int, acls bool) ([]cost, error) {
	a, err := startAgent(ctx, binary, o.port, acls)
	if err != nil {
		return nil, err
	}
	defer a.stop()
	if s.prepare != nil {
		if err := s.prepare(ctx, a, size); err != nil {
			return nil, fmt.Errorf("prepare: %w\n%s", err, a.log())
		}
	}
	costs := make([]cost, len(s.jobs))
	for i, j := range s.jobs {
		if i > 0 && costs[i-1].failure != "" {
			costs[i].failure = "not run"
			continue
		}
		costs[i], err = a.measure(ctx, o.timeout, func(ctx context.Context) error { return j.run(ctx, a, size) })
		if err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", fmt.Sprintf(j.what, strconv.Itoa(size)), err, a.log())
		}
	}
	return costs, nil
}
