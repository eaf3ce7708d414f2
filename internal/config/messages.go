package config

import "fmt"

// A stray file can have millions of problems or warnings.
const (
	maxProblems = 100
	maxWarnings = 10_000
)

// AppendProblem adds a problem to a list. The last one that fits says that the list is full.
func AppendProblem(list []string, format string, args ...any) []string {
	return appendUpTo(maxProblems, list, format, args...)
}

// AppendWarning is AppendProblem for warnings.
func AppendWarning(list []string, format string, args ...any) []string {
	return appendUpTo(maxWarnings, list, format, args...)
}

func appendUpTo(limit int, list []string, format string, args ...any) []string {
	switch {
	case len(list) < limit:
		return append(list, fmt.Sprintf(format, args...))
	case len(list) == limit:
		return append(list, fmt.Sprintf(format, args...)+" (further messages are left out: correct these first)")
	}
	return list
}

func (d *decoder) fail(line int, format string, args ...any) {
	d.problems = AppendProblem(d.problems, "%s:%d: %s", d.name, line, fmt.Sprintf(format, args...))
}

func (d *decoder) warn(line int, format string, args ...any) {
	d.warnings = AppendWarning(d.warnings, "%s:%d: %s", d.name, line, fmt.Sprintf(format, args...))
}

// full reports whether further problems would be left out, so that reading on is of no use.
func (d *decoder) full() bool { return len(d.problems) > maxProblems }
