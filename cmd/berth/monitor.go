package main

import (
	"io"
	"strings"

	"berth/internal/client"
	"berth/internal/text/plain"
)

var monitorSpecs = []spec{{
	name: "monitor", synopsis: "Stream the agent's log",
	make: func() action { return new(monitorCommand) },
}}

type monitorCommand struct {
	level string
	json  bool
}

func (c *monitorCommand) flags(f *flagSet) {
	f.http()
	f.StringVar(&c.level, "log-level", "INFO", "lowest level to show")
	f.BoolVar(&c.json, "log-json", false, "one JSON object per line")
}

func (c *monitorCommand) run(e *env, _ []string) int {
	q := client.Query("loglevel", strings.ToUpper(c.level))
	if c.json {
		q.Set("logjson", "true")
	}
	resp, err := e.agent.Open(e.ctx, "GET", "/v1/agent/monitor", q, nil)
	if err != nil {
		return e.errorf("Error starting monitor: %v", err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(plain.NewWriter(e.stdout), resp.Body); err != nil {
		return e.errorf("\nThe log ended: %v", err)
	}
	return e.errorf("\nThe agent ended the log: it has stopped.")
}
