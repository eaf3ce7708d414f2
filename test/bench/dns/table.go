//go:build linux

package main

import (
	"cmp"
	"fmt"
	"slices"

	"berth/test/bench/internal/benchkit"
)

// median has the median of each figure, and the sum of the failed queries.
func median(rounds []result) result {
	m := result{
		rate:      benchkit.Median(rounds, func(r result) float64 { return r.rate }),
		p50:       benchkit.Median(rounds, func(r result) float64 { return r.p50 }),
		p99:       benchkit.Median(rounds, func(r result) float64 { return r.p99 }),
		cpu:       benchkit.Median(rounds, func(r result) float64 { return r.cpu }),
		clientCPU: benchkit.Median(rounds, func(r result) float64 { return r.clientCPU }),
		forwarded: benchkit.Median(rounds, func(r result) float64 { return r.forwarded }),
		changes:   benchkit.Median(rounds, func(r result) float64 { return r.changes }),
	}
	for _, r := range rounds {
		m.failed += r.failed
	}
	return m
}

// printRow compares each server with the peer that has the higher rate. In the ratios, more is
// better for the rate, and less for p99 and CPU.
func printRow(l load, servers []*server, results map[string][]result) {
	peer := "dnsmasq"
	if median(results["unbound"]).rate > median(results[peer]).rate {
		peer = "unbound"
	}
	best := median(results[peer])
	fmt.Printf("\n%s: latency at %d queries a second; ratios to %s\n", l.name, l.paced, peer)
	fmt.Printf("%-9s %9s %6s %7s %8s %6s %7s %6s %14s %11s %6s\n",
		"", "queries/s", "ratio", "p50 µs", "p99 µs", "ratio", "CPU µs", "ratio", "client CPU µs", "forwarded %", "failed")
	for _, s := range servers {
		m := median(results[s.name])
		fmt.Printf("%-9s %9.0f %6.2f %7.0f %8.0f %6.2f %7.2f %6.2f %14.2f %11.1f %6.0f", s.name,
			m.rate, m.rate/best.rate, m.p50, m.p99, m.p99/best.p99, m.cpu, m.cpu/best.cpu, m.clientCPU, m.forwarded, m.failed)
		if l.longer > 0 {
			byP99 := func(a, b result) int { return cmp.Compare(a.p99, b.p99) }
			fmt.Printf("  p99 from %.0f to %.0f", slices.MinFunc(results[s.name], byP99).p99, slices.MaxFunc(results[s.name], byP99).p99)
		}
		if m.changes > 0 {
			fmt.Printf("  with %.0f changes a second", m.changes)
		}
		fmt.Println()
	}
}
