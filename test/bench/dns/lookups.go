//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"slices"
)

// The contestants with -lookups.
const (
	lookupsOn  = "on"
	lookupsOff = "off"
)

// largeLookupsCost measures with a table that is full. Each round loads the catalog anew, so there are fewer.
func (b *bench) largeLookupsCost(ctx context.Context) error {
	first, known := map[string][]result{}, map[string][]result{}
	for range min(b.rounds, 15) {
		for _, mode := range []string{lookupsOn, lookupsOff} {
			f, k, err := b.largeRound(ctx, mode)
			if err != nil {
				return err
			}
			first[mode], known[mode] = append(first[mode], f), append(known[mode], k)
		}
	}
	printLookupsCost(largeTitle+", first time", first)
	printLookupsCost(largeTitle+", known", known)
	return nil
}

// printLookupsCost compares the CPU time round by round, because the machine's speed drifts by more than the table
// costs. The interval is that of the sign test.
func printLookupsCost(name string, results map[string][]result) {
	var costs []float64
	for i, on := range results[lookupsOn] {
		costs = append(costs, 100*(on.cpu/results[lookupsOff][i].cpu-1))
	}
	slices.Sort(costs)
	n := len(costs)
	low := max(0, n/2-int(math.Ceil(math.Sqrt(float64(n)))))
	on, off := median(results[lookupsOn]), median(results[lookupsOff])
	fmt.Printf("%-33s CPU µs off %5.2f, on %5.2f; cost %+.1f %% (95 %% interval %+.1f to %+.1f); %.0f failed\n",
		name, off.cpu, on.cpu, costs[n/2], costs[low], costs[n-1-low], on.failed+off.failed)
}
