// Command vulncheck applies a list of exceptions to the report of `govulncheck -format json`, since govulncheck has none.
// It fails if the code reaches an advisory that is not listed, and names the exceptions that no longer match.
//
//	go run ./internal/testkit/vulncheck EXCEPTIONS <REPORT
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: vulncheck EXCEPTIONS <REPORT")
		os.Exit(2)
	}
	list, err := os.ReadFile(os.Args[1])
	if err == nil {
		var summary string
		summary, err = check(string(list), os.Stdin)
		fmt.Print(summary)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "vulncheck with %s: %v\n", os.Args[1], err)
		os.Exit(1)
	}
}

// check returns a line for each advisory that is reached or listed, and an error if a reached one is not listed.
func check(list string, report io.Reader) (summary string, err error) {
	reasons, err := readExceptions(list)
	if err != nil {
		return "", err
	}
	reached, err := readReport(report)
	if err != nil {
		return "", err
	}
	for _, id := range slices.Sorted(maps.Keys(reasons)) {
		if reached[id] == "" {
			summary += fmt.Sprintf("%s no longer matches: remove its exception\n", id)
		} else {
			summary += fmt.Sprintf("%s is excepted: %s\n", id, reasons[id])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(reached)) {
		if reasons[id] == "" {
			summary += fmt.Sprintf("%s is reached: %s\n", id, reached[id])
			err = errors.New("the code reaches an advisory: upgrade its module, or list it with the reason why it does not apply")
		}
	}
	return summary, err
}

var exception = regexp.MustCompile(`^(GO-\d{4}-\d+)\s+(\S.*)$`)

// readExceptions returns the reasons by the IDs of their advisories.
func readExceptions(list string) (map[string]string, error) {
	reasons := map[string]string{}
	for line := range strings.Lines(list) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		m := exception.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("%q is no exception: write the advisory's ID, then the reason", line)
		}
		reasons[m[1]] = m[2]
	}
	return reasons, nil
}

// message is one value of the report. An advisory precedes its findings, and a trace begins with the vulnerable code.
type message struct {
	Config struct {
		ScanLevel string `json:"scan_level"`
	}
	OSV     struct{ ID, Summary string }
	Finding struct {
		OSV   string
		Fixed string `json:"fixed_version"`
		Trace []struct{ Module, Version, Function string }
	}
}

// readReport describes the advisories that the code reaches, by their IDs. A finding without a function only says that
// a module is required, or that a package is imported.
func readReport(report io.Reader) (map[string]string, error) {
	reached, summaries, followsCalls := map[string]string{}, map[string]string{}, false
	for d := json.NewDecoder(report); ; {
		var m message
		if err := d.Decode(&m); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the report: %w", err)
		}
		followsCalls = followsCalls || m.Config.ScanLevel == "symbol"
		summaries[m.OSV.ID] = m.OSV.Summary
		if f := m.Finding; len(f.Trace) > 0 && f.Trace[0].Function != "" {
			reached[f.OSV] = fmt.Sprintf("%s (%s %s)", summaries[f.OSV], f.Trace[0].Module, f.Trace[0].Version)
			if f.Fixed != "" {
				reached[f.OSV] += ", fixed in " + f.Fixed
			}
		}
	}
	if !followsCalls {
		return nil, errors.New("the report is of no scan of symbols: run govulncheck -format json without -scan")
	}
	return reached, nil
}
