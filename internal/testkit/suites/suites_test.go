package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

type syncBuffer struct {
	mu sync.Mutex
	strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Builder.Write(p)
}

func (b *syncBuffer) WriteString(s string) (int, error) { return b.Write([]byte(s)) }

var project = map[string]string{
	"go.mod": "module sample\n\ngo 1.27\n",
	"Makefile": `good: ; go test -vet off $(JSON) -run 'Passes|Skips' .
nothing: ; go test -vet off $(JSON) -run Skips .
bad: ; go test -vet off $(JSON) -run 'Passes|Fails' .
late: ; go test -vet off $(JSON) -run EndsBadly .
dies: ; go test -vet off $(JSON) -run Exits .
typo: ; go test -vet off $(JSON) ./broken
script: ; echo the script complains; false
`,
	"broken/b_test.go": "package broken\nvar _ = missing\n",
	"a_test.go": `package sample
import ("os"; "strings"; "testing")
func TestPasses(t *testing.T) { t.Log("chatter"); t.Run("sub", func(*testing.T) {}) }
func TestSkips(t *testing.T) { t.Log("chatter"); t.Skip("needs root\nand more") }
func TestFails(t *testing.T) {
	t.Run("sub", func(t *testing.T) { t.Log("time=12:00 level=INFO msg=started"); t.Error("got 1, want 2") })
}
func TestEndsBadly(t *testing.T) {
	for i := range 30 { t.Log("step", i); defer t.Log("the end of the log of host-1:\nstarted") }
	t.Fatal("a script" + strings.Repeat("\noutput", 30) + "\nno such name")
}
func TestExits(t *testing.T) { t.Log("last words"); os.Exit(3) }
`,
}

func TestRunAll(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("MAKEFLAGS", "")
	for name, text := range project {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx     context.Context
		targets string
		pass    bool
		want    []string
	}{
		{t.Context(), "good nothing", true, []string{
			`ok  \tsample`, `Skipped:\n  needs root\n      TestSkips\n`,
			`passed +make good .* 1 passed, 1 skipped`, `skipped +make nothing`, `\nPASS\n$`,
		}},
		{t.Context(), "bad dies typo", false, []string{
			`got 1, want 2`, `last words`, `undefined: missing`,
			`\nFailed:\n  TestFails/sub:\n +a_test.go:\d+: got 1, want 2\n`,
			`FAILED +make bad .* 1 passed, failed: TestFails\n`, `FAIL: bad, dies, typo\n$`,
		}},
		{t.Context(), "late", false, []string{
			`(?s)\nFailed:.*step 0\n.*step 29\n.*a script\n.{0,200}no such name\n\nSummary`,
		}},
		{t.Context(), "script", false, []string{`the script complains`, `FAIL: script\n`}},
		{interrupted, "good", false, []string{`FAIL: good\n`}},
	} {
		var out syncBuffer
		r := runner{make: "make", out: &out, slots: 2, keepGoing: true}
		if got := r.runAll(c.ctx, strings.Fields(c.targets)); got != c.pass {
			t.Errorf("%s: passed is %v:\n%s", c.targets, got, out.String())
		}
		for _, want := range c.want {
			if !regexp.MustCompile(want).MatchString(out.String()) {
				t.Errorf("%s: the output lacks %q:\n%s", c.targets, want, out.String())
			}
		}
		if strings.Contains(out.String(), "chatter") {
			t.Errorf("%s: the output has that of tests that did not fail:\n%s", c.targets, out.String())
		}
	}
}

func TestRunAll_StartsNothingAfterAFailure(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("MAKEFLAGS", "")
	if err := os.WriteFile("Makefile", []byte("good: ; true\nbad: ; false\nlater: ; touch ran\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`passed +make good +\d+s *\n +FAILED +make bad .*\n +not run +make later .*\nFAIL: bad\n$`)
	for targets, slots := range map[string]int{"good bad later": 1, "good bad then later": 3} {
		var out syncBuffer
		passed := runner{make: "make", out: &out, slots: slots}.runAll(t.Context(), strings.Fields(targets))
		if _, err := os.Stat("ran"); passed || err == nil || !want.MatchString(out.String()) {
			t.Errorf("%s: passed is %v, the last target ran: %v\n%s", targets, passed, err == nil, out.String())
		}
	}
}

// go test attributes a crash to the last test that it has named, even if that one has ended.
func TestFailureLog_HasACrashAfterAnotherTestsResult(t *testing.T) {
	for _, result := range []string{"pass", "skip"} {
		s := newSuite("race", new(syncBuffer))
		for _, line := range []string{"chatter\n", "--- " + strings.ToUpper(result) + ": TestOther (0.01s)\n", "panic: why\n"} {
			s.add(event{Action: "output", Test: "TestOther", Output: line})
		}
		s.add(event{Action: result, Test: "TestOther"})
		if got := s.failureLog(); got != "panic: why\n" {
			t.Errorf("%s: the log is %q", result, got)
		}
	}
}
