package diagcmd

import (
	"io"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/text/plain"
)

var monitorSpecs = []cli.Spec{{
	Name: "monitor", Synopsis: "Stream the agent's log",
	New: func() cli.Action { return new(monitorCommand) },
}}

type monitorCommand struct {
	level string
	json  bool
}

func (c *monitorCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.level, "log-level", "INFO", "lowest level to show")
	f.BoolVar(&c.json, "log-json", false, "one JSON object per line")
}

func (c *monitorCommand) Run(e *cli.Env, _ []string) int {
	log, err := e.Agent.Agent().Monitor(e.Ctx, strings.ToUpper(c.level), c.json)
	if err != nil {
		return e.Errorf("Error starting monitor: %v", err)
	}
	defer func() { _ = log.Close() }()
	if _, err := io.Copy(plain.NewWriter(e.Stdout), log); err != nil {
		return e.Errorf("\nThe log ended: %v", err)
	}
	return e.Errorf("\nThe agent ended the log: it has stopped.")
}
