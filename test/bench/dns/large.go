//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
)

const (
	largeTitle     = "33,333 services"
	largeInstances = 100_000
)

// largeCatalog asks for each service of a large catalog, for the first time and again. The server
// is dnsproxy alone, because an agent would take too long to fill.
func (b *bench) largeCatalog(ctx context.Context) error {
	if b.lookups {
		return b.largeLookupsCost(ctx)
	}
	var first, known []result
	for range min(b.rounds, 3) {
		f, k, err := b.largeRound(ctx, lookupsOn)
		if err != nil {
			return err
		}
		first, known = append(first, f), append(known, k)
	}
	fmt.Printf("\n%-20s %9s %7s\n", largeTitle, "queries/s", "CPU µs")
	fmt.Printf("%-20s %9.0f %7.2f\n", "for the first time", median(first).rate, median(first).cpu)
	fmt.Printf("%-20s %9.0f %7.2f\n", "known", median(known).rate, median(known).cpu)
	return nil
}

func (b *bench) largeRound(ctx context.Context, lookups string) (first, known result, err error) {
	queries := numbered("svc%d.service.consul", largeInstances/3)
	s := &server{name: "dnsproxy", port: b.port + 29}
	if err = b.start(ctx, s, os.Args[0], "berth", b.addr(s.port), strconv.Itoa(largeInstances), lookups); err != nil {
		return first, known, err
	}
	defer s.stop()
	if first, err = b.send(ctx, s, queries, udp); err == nil {
		known, err = b.send(ctx, s, queries, udp)
	}
	return first, known, err
}
