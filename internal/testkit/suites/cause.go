package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	firstMessages = 2  // a seed, or the first error
	lastMessages  = 10 // the last steps, and the error that ended the test
	firstLines    = 4  // of a message: what was tried
	lastLines     = 4  // and what came of it
	lineLength    = 200
)

var (
	messageStart = regexp.MustCompile(`^ {4}\S+\.go:\d+: `)
	// programLog matches the messages of testutil.Logger and testutil.AttachLog.
	programLog = regexp.MustCompile(messageStart.String() + `(time=\S+ level=|the end of the log of )`)
)

// cause shortens the output of a failed test to what most likely says why. `go test` prints errors like other messages,
// so it keeps both ends, without the logs of the programs under test.
func cause(output string) string {
	var messages [][]string
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "--- FAIL") || strings.TrimSpace(line) == "" {
			continue
		}
		if messages == nil || messageStart.MatchString(line) || strings.HasPrefix(line, "panic: ") {
			messages = append(messages, nil)
		}
		last := &messages[len(messages)-1]
		*last = append(*last, fmt.Sprintf("%.*s\n", lineLength, strings.TrimSuffix(line, "\n")))
	}
	var kept []string
	for _, lines := range messages {
		if !programLog.MatchString(lines[0]) {
			kept = append(kept, ends(lines, firstLines, lastLines))
		}
	}
	return ends(kept, firstMessages, lastMessages)
}

// ends joins the first and the last of some texts.
func ends(texts []string, first, last int) string {
	if len(texts) > first+last {
		texts = slices.Concat(texts[:first], []string{"        ...\n"}, texts[len(texts)-last:])
	}
	return strings.Join(texts, "")
}
