package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// summarize prints the skipped tests, the failed ones, and then a line for each suite. It reports whether all passed.
func summarize(w io.Writer, suites []*suite) bool {
	printSkipped(w, suites)
	printCauses(w, suites)
	fmt.Fprintln(w, "\nSummary:")
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	var broken []string
	for _, s := range suites {
		status := "passed"
		if s.err != nil {
			status, broken = "FAILED", append(broken, s.target)
		} else if s.notRun {
			status = "not run"
		} else if s.passed == 0 && len(s.skipped) > 0 {
			status = "skipped"
		}
		fmt.Fprintf(table, "  %s\tmake %s\t%v\t%s\n", status, s.target, s.took.Round(time.Second), s.counts())
	}
	table.Flush()
	if len(broken) > 0 {
		fmt.Fprintf(w, "FAIL: %s\n", strings.Join(broken, ", "))
		return false
	}
	fmt.Fprintln(w, "PASS")
	return true
}

func (s *suite) counts() string {
	var counts []string
	if s.passed > 0 {
		counts = append(counts, fmt.Sprint(s.passed, " passed"))
	}
	skipped := 0
	for _, tests := range s.skipped {
		skipped += len(tests)
	}
	if skipped > 0 {
		counts = append(counts, fmt.Sprint(skipped, " skipped"))
	}
	if len(s.failed) > 0 {
		counts = append(counts, "failed: "+strings.Join(s.failed, " "))
	}
	return strings.Join(counts, ", ")
}

// printCauses repeats how the first tests failed, since CI may keep only the end of the output.
func printCauses(w io.Writer, suites []*suite) {
	const maxTests = 5
	var causes []string
	for _, s := range suites {
		causes = append(causes, s.causes...)
	}
	if len(causes) > 0 {
		fmt.Fprintln(w, "\nFailed:")
	}
	for _, cause := range causes[:min(len(causes), maxTests)] {
		fmt.Fprint(w, "  ", cause)
	}
}

func printSkipped(w io.Writer, suites []*suite) {
	byReason := map[string][]string{}
	for _, s := range suites {
		for reason, tests := range s.skipped {
			byReason[reason] = append(byReason[reason], tests...)
		}
	}
	if len(byReason) > 0 {
		fmt.Fprintln(w, "\nSkipped:")
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		tests := slices.Sorted(slices.Values(byReason[reason]))
		fmt.Fprintf(w, "  %s\n", reason)
		for line := range slices.Chunk(slices.Compact(tests), 3) {
			fmt.Fprintf(w, "      %s\n", strings.Join(line, " "))
		}
	}
}
