//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// samples are the costs of a job in each run: at the usual size, and at the large one.
type samples [2][]cost

// row is one line of the table.
type row struct {
	job    job
	size   int
	acls   bool
	builds []samples
}

const (
	workFormat  = "| %-72s | %-4s |"
	buildFormat = " %-22s | %6s | %-9s |"
)

func printHeader(w io.Writer, baseline bool) {
	head := fmt.Sprintf(workFormat, "work", "ACLs")
	if baseline {
		head += fmt.Sprintf(buildFormat, "baseline, CPU seconds", "ratio", "peak MB")
	}
	head += fmt.Sprintf(buildFormat, "CPU seconds", "ratio", "peak MB")
	fmt.Fprintln(w, head)
	fmt.Fprintln(w, strings.Repeat("|---", strings.Count(head, "|")-1)+"|")
}

func (r row) print(w io.Writer) {
	acls := "off"
	if r.acls {
		acls = "on"
	}
	text := fmt.Sprintf(workFormat, fmt.Sprintf(r.job.what, fmt.Sprintf("%d / %d", r.size, r.size*factor)), acls)
	for _, b := range r.builds {
		usual, large := median(b[0]), median(b[1])
		ratio := ""
		if usual.failure == "" && large.failure == "" {
			ratio = fmt.Sprintf("%.1f", float64(large.cpu)/float64(usual.cpu))
		}
		text += fmt.Sprintf(buildFormat, usual.cpuText()+" / "+large.cpuText(), ratio,
			fmt.Sprintf("%d / %d", usual.peak>>20, large.peak>>20))
	}
	if f := r.job.also; f != nil {
		text += "\n" + fmt.Sprintf(workFormat, "the same, "+f.what, acls)
		for _, b := range r.builds {
			text += fmt.Sprintf(buildFormat, fmt.Sprintf("%.2f / %.2f", f.of(median(b[0])), f.of(median(b[1]))), "", "")
		}
	}
	fmt.Fprintln(w, text)
}

// figure is another measure of a job than CPU time.
type figure struct {
	what string
	of   func(cost) float64
}

var (
	wallTime     = figure{"in seconds of wall time", func(c cost) float64 { return c.wall.Seconds() }}
	bytesWritten = figure{"in MB written", func(c cost) float64 { return float64(c.written) / (1 << 20) }}
	memoryRise   = figure{"peak memory divided by the memory before", func(c cost) float64 {
		return float64(c.peak) / float64(max(c.resident, 1))
	}}
)

// median returns the run with the median CPU time, or a run that has failed.
func median(runs []cost) cost {
	if i := slices.IndexFunc(runs, func(c cost) bool { return c.failure != "" }); i >= 0 {
		return runs[i]
	}
	slices.SortFunc(runs, func(a, b cost) int { return cmp.Compare(a.cpu, b.cpu) })
	return runs[len(runs)/2]
}

func (c cost) cpuText() string { return cmp.Or(c.failure, fmt.Sprintf("%.3f", c.cpu.Seconds())) }
