package main

import (
	"bufio"
	"encoding/json"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

// suite is the outcome of one target, collected from its output: events of `go test -json`, and
// plain lines of other programs.
type suite struct {
	target  string
	took    time.Duration
	err     error
	notRun  bool                // an earlier suite has failed
	passed  int                 // top-level tests
	failed  []string            // top-level tests
	skipped map[string][]string // tests, by reason
	causes  []string            // of each failed test or subtest

	progress io.Writer                   // gets a line for each package that has passed
	log      strings.Builder             // plain lines, and the output of what has failed
	running  map[string]*strings.Builder // output by package and test, until the result is known
}

// event is documented by `go doc test2json`.
type event struct {
	Action, Package, Test, Output string
}

func newSuite(target string, progress io.Writer) *suite {
	return &suite{
		target: target, progress: progress,
		skipped: map[string][]string{}, running: map[string]*strings.Builder{},
	}
}

// follow runs cmd and reads its output.
func (s *suite) follow(cmd *exec.Cmd) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	cmd.Stdout, cmd.Stderr = w, w
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.read(r)
	}()
	err = cmd.Run()
	w.Close()
	// A daemon that the target has started, such as dockerd, may keep the pipe open.
	_ = r.SetReadDeadline(time.Now().Add(10 * time.Second))
	<-done
	return err
}

func (s *suite) read(r io.Reader) {
	for lines := bufio.NewReader(r); ; {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) == nil && e.Action != "" {
			s.add(e)
		} else {
			s.log.Write(line)
		}
		if err != nil {
			return
		}
	}
}

func (s *suite) add(e event) {
	key := e.Package + " " + e.Test
	output := s.running[key]
	if output == nil {
		output = &strings.Builder{}
	}
	topLevel := e.Test != "" && !strings.Contains(e.Test, "/")
	switch e.Action {
	case "build-output":
		s.log.WriteString(e.Output)
	case "output":
		if e.Test == "" && strings.HasPrefix(e.Output, "ok  \t") {
			_, _ = io.WriteString(s.progress, e.Output)
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			output.WriteString(e.Output)
			s.running[key] = output
		}
	case "pass":
		if topLevel {
			s.passed++
		}
		s.log.WriteString(afterResult(e, output.String()))
		delete(s.running, key)
	case "skip":
		if e.Test != "" {
			reason := skipReason(output.String())
			s.skipped[reason] = append(s.skipped[reason], e.Test)
		}
		s.log.WriteString(afterResult(e, output.String()))
		delete(s.running, key)
	case "fail":
		if topLevel {
			s.failed = append(s.failed, e.Test)
		}
		if e.Test != "" {
			s.causes = append(s.causes, e.Test+":\n"+cause(output.String()))
		}
		s.log.WriteString(output.String())
		delete(s.running, key)
	}
}

// afterResult returns what follows a test's result in its output. That is where the crash of a parallel test appears.
func afterResult(e event, output string) string {
	_, rest, _ := strings.Cut(output, "--- "+strings.ToUpper(e.Action)+": "+e.Test+" ")
	_, rest, _ = strings.Cut(rest, "\n")
	return rest
}

// failureLog includes the output of tests without a result: a timeout or a panic has ended them.
func (s *suite) failureLog() string {
	log := s.log.String()
	for _, key := range slices.Sorted(maps.Keys(s.running)) {
		log += "--- unfinished: " + key + "\n" + s.running[key].String()
	}
	return log
}

var logLine = regexp.MustCompile(`(?m)^\s+\S+\.go:\d+: (.+)$`)

// skipReason is the first line of the test's last message.
func skipReason(output string) string {
	messages := logLine.FindAllStringSubmatch(output, -1)
	if len(messages) == 0 {
		return "no reason given"
	}
	return strings.TrimSpace(messages[len(messages)-1][1])
}
