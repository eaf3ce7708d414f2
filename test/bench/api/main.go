//go:build linux

// Command api measures HTTP APIs: durable writes, registrations and reads, each with a number of
// clients that send their next request when they have the answer to the last. It takes any
// addresses, so that one run can measure berth and, where there is one, a Consul; with the number
// of a server's process it says, too, what a request costs there:
//
//	go run ./test/bench/api noop=127.0.0.1:9000,PID berth=127.0.0.1:8500,PID consul=127.0.0.1:9500
//
// After the number may follow a token, which is sent with each request.
//
// All servers are measured in turns, several rounds; the medians are printed, and the ratio of
// each server's rate to the first one's in the same round. "api noop ADDR FILE" is a server to stand
// first: net/http without any work, whose answers are as long as those of the last server. It only
// writes what it gets to FILE and waits for the disk.
//
// With -cluster the arguments name binaries, of which it starts clusters:
//
//	go run ./test/bench/api -cluster 24600 consul=/path/to/consul berth=bin/berth
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"berth/test/bench/internal/benchkit"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

// server is one that is measured.
type server struct {
	name, addr string
	pid        int      // 0: not known
	token      string   // "": none
	behind     []server // of a client agent: the leader, then the followers
}

type options struct {
	length, warmup time.Duration
	rounds         int
	only           string
	reads          bool
	blocked        int
	checks         int
	clusterPort    int
	profiles       string
	servers        []server
}

func (o options) selects(j job) bool {
	return strings.Contains(j.name, o.only) && (!o.reads || j.method == http.MethodGet)
}

func run(args []string, out io.Writer) error {
	if len(args) == 3 && args[0] == "noop" {
		return serveNoop(args[1], args[2])
	}
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.clusterPort > 0 {
		return compareClusters(out, o)
	}
	if o.blocked > 0 {
		return blocked(out, o.servers[len(o.servers)-1], o.blocked)
	}
	if o.checks > 0 {
		return checked(out, o.servers[len(o.servers)-1], o.checks)
	}
	if err := prepare(o.servers); err != nil {
		return err
	}
	load, _ := os.ReadFile("/proc/loadavg")
	fmt.Fprintf(out, "%d rounds of %v, load before: %s", o.rounds, o.length, load)
	fmt.Fprintf(out, "%-18s %-8s %7s %10s %7s %9s %9s %12s %12s %7s\n",
		"job", "server", "clients", "per second", "ratio", "p50 ms", "p99 ms", "us cpu/req", "us cpu/load", "failed")
	for _, j := range jobs {
		if !o.selects(j) {
			continue
		}
		if err := compare(out, j, o); err != nil {
			return err
		}
	}
	return nil
}

func parse(args []string) (o options, err error) {
	flags := flag.NewFlagSet("api", flag.ContinueOnError)
	flags.DurationVar(&o.length, "for", 3*time.Second, "how long each measurement runs")
	flags.DurationVar(&o.warmup, "warmup", 500*time.Millisecond, "how long requests run before each measurement")
	flags.IntVar(&o.rounds, "rounds", 5, "how many measurements of each server and job")
	flags.StringVar(&o.only, "only", "", "only the jobs whose name contains this")
	flags.BoolVar(&o.reads, "reads", false, "only the jobs that read")
	flags.IntVar(&o.blocked, "blocked", 0, "instead, have so many queries wait at the last server for one change")
	flags.IntVar(&o.checks, "checks", 0, "instead, have the last server run so many HTTP checks, each every 10 s")
	flags.IntVar(&o.clusterPort, "cluster", 0, "start a cluster for each NAME=BINARY, with 16 ports each from this one on")
	flags.StringVar(&o.profiles, "profiles", "", "with -cluster: a directory for CPU profiles of the last cluster")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	for _, a := range flags.Args() {
		s := server{}
		var ok bool
		if s.name, s.addr, ok = strings.Cut(a, "="); !ok {
			return o, fmt.Errorf("server %q: use NAME=HOST:PORT, NAME=HOST:PORT,PID or NAME=HOST:PORT,PID,TOKEN", a)
		}
		addr, pid, found := strings.Cut(s.addr, ",")
		pid, s.token, _ = strings.Cut(pid, ",")
		if s.addr = addr; found {
			if s.pid, err = strconv.Atoi(pid); err != nil {
				return o, fmt.Errorf("server %q: process %q is not a number", a, pid)
			}
		}
		o.servers = append(o.servers, s)
	}
	if len(o.servers) == 0 || o.rounds < 1 {
		return o, errors.New("usage: api [options] NAME=HOST:PORT[,PID[,TOKEN]]..., or: api noop HOST:PORT FILE")
	}
	return o, nil
}

// figures are what one measurement gave; in a server's summary each is a median of its own.
type figures struct {
	rate, ratio, p50, p99 float64
	cpu, load             float64 // microseconds a request: the server's, the generator's
	leader, follower      float64 // the same, behind a client agent
	failed                int
}

// inTurns measures all servers in turns, and returns the medians of each.
func inTurns(j job, o options) (medians []figures, err error) {
	length, err := answerLength(o.servers[len(o.servers)-1], j)
	if err != nil {
		return nil, err
	}
	all := make([][]figures, len(o.servers))
	for range o.rounds {
		for i, s := range o.servers {
			f, err := measure(s, j, length, o)
			if err != nil {
				return nil, fmt.Errorf("%s at %s: %w", j.name, s.addr, err)
			}
			f.ratio = 1
			if i > 0 {
				f.ratio = f.rate / all[0][len(all[0])-1].rate
			}
			all[i] = append(all[i], f)
		}
	}
	for _, rounds := range all {
		medians = append(medians, median(rounds))
	}
	return medians, nil
}

// compare prints a line for each server.
func compare(out io.Writer, j job, o options) error {
	all, err := inTurns(j, o)
	if err != nil {
		return err
	}
	for i, s := range o.servers {
		f := all[i]
		fmt.Fprintf(out, "%-18s %-8s %7d %10.0f %7.2f %9.3f %9.3f %12.1f %12.1f %7d\n",
			j.name, s.name, j.clients, f.rate, f.ratio, f.p50, f.p99, f.cpu, f.load, f.failed)
	}
	return nil
}

// median takes the median of each figure and the sum of the failures.
func median(all []figures) (m figures) {
	m.rate = benchkit.Median(all, func(f figures) float64 { return f.rate })
	m.ratio = benchkit.Median(all, func(f figures) float64 { return f.ratio })
	m.p50 = benchkit.Median(all, func(f figures) float64 { return f.p50 })
	m.p99 = benchkit.Median(all, func(f figures) float64 { return f.p99 })
	m.cpu = benchkit.Median(all, func(f figures) float64 { return f.cpu })
	m.load = benchkit.Median(all, func(f figures) float64 { return f.load })
	m.leader = benchkit.Median(all, func(f figures) float64 { return f.leader })
	m.follower = benchkit.Median(all, func(f figures) float64 { return f.follower })
	for _, f := range all {
		m.failed += f.failed
	}
	return m
}
