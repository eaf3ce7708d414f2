package main

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// The commands in a remedy go from a terminal through a shell, and must arrive with the name as their argument.
func TestRemedies_TakeAnyName(t *testing.T) {
	command := regexp.MustCompile("`(berth (?:instances|remove)\\s[^`]*)`")
	for _, name := range testutil.OddNames {
		t.Run(fmt.Sprintf("%q", name), func(t *testing.T) {
			facts := &problems.Facts{Autopilot: new(berth.AutopilotHealth), Nodes: []*berth.NodeServices{{
				Node:   &berth.Node{Name: name},
				Checks: []*berth.Check{{CheckID: berth.NodeHealthCheckID, Status: berth.StatusCritical}},
			}, {
				Node:     &berth.Node{Name: "host-2"},
				Services: []*berth.ServiceInstance{{ID: "one", Name: name}},
				Checks:   []*berth.Check{{CheckID: "http", ServiceID: "one", Status: berth.StatusCritical}},
			}}}
			list := problems.Evaluate(facts).Problems
			screen, keyboard := terminal(t)
			e := &env{stdout: screen}
			printProblems(e, list, time.Now())
			for _, p := range list {
				e.paragraph(strings.Repeat(" ", 40), p.Remedy)
			}
			screen.Close()
			out, _ := io.ReadAll(keyboard) // ends with an error, because the screen is closed
			found := command.FindAllStringSubmatch(string(out), -1)
			testutil.Equal(t, len(found), 4)
			for _, match := range found {
				c := newCLI(e, testutil.ShellWords(t, "sh", match[1])[1:])
				testutil.Equal(t, c.IsHelp(), false)
				flags := newFlagSet(c.Subcommand(), new(instancesCommand))
				testutil.NoError(t, flags.Parse(c.SubcommandArgs()))
				testutil.Equal(t, flags.Args(), []string{name})
			}
		})
	}
}
