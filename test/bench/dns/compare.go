//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"runtime"
	"slices"
	"time"

	"berth/test/bench/internal/benchkit"
)

// bench is one comparison.
type bench struct {
	dir, berth, baseline string
	serverIP, clientIP   netip.Addr
	port                 int // of the upstream; the servers have those after it
	rounds               int
	length               time.Duration
	only                 *regexp.Regexp
	lookups              bool // compare berth only with itself, without the table of lookups

	upstream *upstream
	agent    *server // berth
	started  []*server
}

// result is one round of one server under one load.
type result struct {
	rate           float64
	p50, p99       float64 // µs
	cpu, clientCPU float64 // µs for a query
	forwarded      float64 // % of the queries
	failed         float64
	changes        float64 // a second
}

func compare(ctx context.Context, args []string) error {
	b := &bench{only: regexp.MustCompile("")}
	flags := flag.NewFlagSet("compare", flag.ExitOnError)
	flags.StringVar(&b.dir, "dir", "", "directory for all files")
	flags.StringVar(&b.berth, "berth", "", "the binary")
	flags.StringVar(&b.baseline, "baseline", "", "an older binary")
	loopback := netip.MustParseAddr("127.0.0.1")
	flags.TextVar(&b.serverIP, "server", loopback, "address of the servers")
	flags.TextVar(&b.clientIP, "client", loopback, "address of the clients")
	flags.IntVar(&b.port, "port", 24500, "the first of 30 ports")
	flags.IntVar(&b.rounds, "rounds", 5, "rounds, of which the median counts")
	flags.DurationVar(&b.length, "for", 400*time.Millisecond, "length of a measurement")
	flags.TextVar(b.only, "only", b.only, "regular expression for the rows")
	flags.BoolVar(&b.lookups, "lookups", false, "measure only what dns_config.record_lookups costs")
	_ = flags.Parse(args) // exits

	defer func() {
		for _, s := range b.started {
			s.stop()
		}
	}()
	servers, err := b.startAll(ctx)
	if err != nil {
		return err
	}
	load, _ := os.ReadFile("/proc/loadavg")
	fmt.Printf("%d CPUs, load %s, clients at %s, medians of %d rounds of %v\n",
		runtime.NumCPU(), load[:max(0, bytes.IndexByte(load, ' '))], b.clientIP, b.rounds, b.length)
	for _, l := range loads {
		if !b.only.MatchString(l.name) {
			continue
		}
		results, err := b.measureAll(ctx, l, servers)
		if err != nil {
			return err
		}
		if b.lookups {
			printLookupsCost(l.name, results)
		} else {
			printRow(l, servers, results)
		}
	}
	if b.only.MatchString(largeTitle) {
		return b.largeCatalog(ctx)
	}
	return nil
}

func (b *bench) startAll(ctx context.Context) (servers []*server, err error) {
	if b.upstream, err = startUpstream(fmt.Sprint("127.0.0.1:", b.port)); err != nil {
		return nil, err
	}
	add := func(name string) *server {
		servers = append(servers, &server{name: name, port: b.port + 1 + 5*len(servers)})
		return servers[len(servers)-1]
	}
	if b.lookups {
		b.agent = add(lookupsOn)
		off := add(lookupsOff)
		return servers, errors.Join(b.startAgent(ctx, b.agent, b.berth),
			b.startAgent(ctx, off, b.berth, "-config=dns_config: {record_lookups: false}"))
	}
	err = errors.Join(b.startDnsmasq(ctx, add("dnsmasq")), b.startUnbound(ctx, add("unbound")))
	noop := add("no-op")
	err = errors.Join(err, b.start(ctx, noop, os.Args[0], "noop", b.addr(noop.port)))
	if b.baseline != "" {
		err = errors.Join(err, b.startAgent(ctx, add("baseline"), b.baseline))
	}
	b.agent = add("berth")
	if err = errors.Join(err, b.startAgent(ctx, b.agent, b.berth)); err != nil {
		return nil, err
	}
	for _, s := range servers {
		if m, err := b.ask(s, "svc1.service.consul."); s != noop && (err != nil || len(m.Answer) != 3) {
			return nil, fmt.Errorf("%s does not have the three addresses of a service: %v %v", s.name, m, err)
		}
	}
	return servers, nil
}

// cacheable returns the queries that fill the caches, each once.
func cacheable(queries [][]byte) [][]byte {
	miss := func(query []byte) bool { return bytes.Contains(query, []byte("\x04miss\x00")) }
	distinct := append(slices.DeleteFunc(slices.Clone(queries), miss), serviceA()...)
	slices.SortFunc(distinct, bytes.Compare)
	return slices.CompactFunc(distinct, bytes.Equal)
}

// measureAll lets the servers take turns, so that other load on the machine hits them alike.
func (b *bench) measureAll(ctx context.Context, l load, servers []*server) (map[string][]result, error) {
	queries := l.queries()
	warmUp := cacheable(queries)
	results := map[string][]result{}
	for round := range b.rounds {
		for i := range servers {
			s := servers[(i+round)%len(servers)]
			if round == 0 {
				if _, err := b.send(ctx, s, warmUp, udp); err != nil {
					return nil, err
				}
			}
			r, err := b.measureWithChanges(ctx, l, s, queries)
			if err != nil {
				return nil, err
			}
			results[s.name] = append(results[s.name], r)
		}
	}
	return results, nil
}

// measureWithChanges changes a catalog meanwhile if the load says so. A peer has none and runs next
// to berth's: the machine is as busy, but the changes are not part of the peer's CPU time.
func (b *bench) measureWithChanges(ctx context.Context, l load, s *server, queries [][]byte) (result, error) {
	if !l.changes {
		return b.measure(ctx, l, s, queries)
	}
	agent := s
	if s.api == nil {
		agent = b.agent
	}
	var r result
	changing, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		defer stop()
		var err error
		r, err = b.measure(ctx, l, s, queries)
		done <- err
	}()
	changes, err := agent.changeCatalog(changing)
	err = errors.Join(err, <-done)
	r.changes = changes
	return r, err
}

// measure finds the highest rate, and then the latency at a rate that all servers can bear.
func (b *bench) measure(ctx context.Context, l load, s *server, queries [][]byte) (result, error) {
	t := l.traffic
	t.length = b.length
	r, err := b.send(ctx, s, queries, t)
	if err != nil || b.lookups {
		return r, err
	}
	t.rate, t.length = l.paced, b.length*time.Duration(max(l.longer, 1))
	paced, err := b.send(ctx, s, slices.Concat(queries[len(queries)/2:], queries[:len(queries)/2]), t)
	r.p50, r.p99, r.failed = paced.p50, paced.p99, r.failed+paced.failed
	return r, err
}

func (b *bench) send(ctx context.Context, s *server, queries [][]byte, t traffic) (result, error) {
	c := &client{traffic: t, from: b.clientIP, to: netip.AddrPortFrom(b.serverIP, uint16(s.port)), queries: queries}
	runtime.GC() // not while the client runs
	cpu, forwarded := s.cpu(), b.upstream.queries.Load()
	run, err := c.measure(ctx)
	if err != nil {
		return result{}, fmt.Errorf("%s: %w", s.name, err)
	}
	time.Sleep(20 * time.Millisecond) // for dnsmasq's children to end
	n := float64(len(run.latencies))
	return result{
		rate: n / run.took.Seconds(), failed: float64(run.failed),
		p50: benchkit.Percentile(run.latencies, 50), p99: benchkit.Percentile(run.latencies, 99),
		cpu:       float64((s.cpu() - cpu).Microseconds()) / n,
		clientCPU: float64(run.cpu.Microseconds()) / n,
		forwarded: 100 * float64(b.upstream.queries.Load()-forwarded) / n,
	}, nil
}
