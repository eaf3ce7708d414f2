package main

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"berth"
	"berth/cmd/berth/internal/cli"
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
			listed, err := json.Marshal(list)
			testutil.NoError(t, err)
			a := newFakeAgent(t, map[string]string{"GET /v1/health/problems": string(listed)})
			doctor := []string{"berth", "doctor", "-datacenter", "other", "-http-addr", a.URL}
			testutil.Equal(t, run(doctor, nil, nil, screen, screen), hasProblems)
			e := &cli.Env{Stdout: screen}
			for _, p := range list {
				e.Paragraph(strings.Repeat(" ", 40), p.Remedy)
			}
			screen.Close()
			out, _ := io.ReadAll(keyboard) // ends with an error, because the screen is closed
			found := command.FindAllStringSubmatch(string(out), -1)
			testutil.Equal(t, len(found), 4)
			for _, match := range found {
				c := parseCommandLine(testutil.ShellWords(t, "sh", match[1])[1:], synopses())
				testutil.Equal(t, c.help, false)
				s, _ := findSpec(c.name)
				flags := cli.NewFlagSet(s.Name, s.New())
				testutil.NoError(t, flags.Parse(c.args))
				testutil.Equal(t, flags.Args(), []string{name})
			}
		})
	}
}
