package kvcmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/daemon"
	"berth/daemon/options"
)

var watchSpecs = []cli.Spec{{
	Name: "watch", Args: "[COMMAND...]", Synopsis: "Watch for changes and run a command on each",
	Literal: cli.AlwaysLiteral,
	Help: "Without a command, prints the current state as JSON. With one, runs the command at once\n" +
		"and at every change, with the JSON on standard input and CONSUL_INDEX in its environment.",
	New: func() cli.Action { return new(watchCommand) },
}}

type watchCommand struct {
	typ, key, prefix, service string
	state, name, filter       string
	tags                      cli.Words
	passing, shell            bool
}

func (c *watchCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.StringVar(&c.typ, "type", "", "key, keyprefix, services, nodes, service, checks or event")
	f.StringVar(&c.key, "key", "", "key to watch")
	f.StringVar(&c.prefix, "prefix", "", "prefix of keys to watch")
	f.StringVar(&c.service, "service", "", "service to watch")
	f.Var(&c.tags, "tag", "with a service: only instances with this tag; repeatable")
	f.BoolVar(&c.passing, "passingonly", false, "with a service: only instances whose checks all pass")
	f.BoolVar(&c.shell, "shell", true, "run the command with /bin/sh")
	f.StringVar(&c.state, "state", "", "with checks: only this status")
	f.StringVar(&c.name, "name", "", "with events: only of this name")
	f.StringVar(&c.filter, "filter", "", "only results for which this expression is true")
}

// watch makes a watch from the flags.
func (c *watchCommand) watch(args []string) (options.Watch, error) {
	m := map[string]any{"type": c.typ, "args": []any{"-"}}
	for name, v := range map[string]string{
		"key": c.key, "prefix": c.prefix, "service": c.service, "state": c.state, "name": c.name, "filter": c.filter,
	} {
		if v != "" {
			m[name] = v
		}
	}
	if len(c.tags) > 0 {
		m["tag"] = []string(c.tags)
	}
	if c.passing {
		m["passingonly"] = true
	}
	if c.typ == "" {
		return options.Watch{}, fmt.Errorf("-type says what to watch")
	}
	w, err := options.ParseWatch(m)
	if c.shell && len(args) > 0 {
		args = []string{"/bin/sh", "-c", strings.Join(args, " ")}
	}
	w.Args = args
	return w, err
}

func (c *watchCommand) Run(e *cli.Env, args []string) int {
	w, err := c.watch(args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	p := e.Agent.Watch(w.Type, w.Params)
	if len(args) == 0 {
		result, _, err := p.Ask(e.Ctx, 0)
		if err != nil {
			return e.Errorf("Error querying agent: %v", err)
		}
		if string(bytes.TrimSpace(result)) == "[]" {
			inventory.SuggestService(e, c.service)
		}
		var out bytes.Buffer
		if err := json.Indent(&out, result, "", "    "); err != nil {
			return e.Errorf("Error: %v", err)
		}
		e.Result(json.RawMessage(out.Bytes()))
		e.Text(out.String())
		return 0
	}
	if e.WantsJSON() {
		return e.Errorf("Error: leave out -format and -json: COMMAND always gets JSON on its standard input")
	}
	p.Follow(e.Ctx, func(index uint64, result json.RawMessage) {
		if err := daemon.RunHandler(e.Ctx, w, index, result, e.Vars, e.Stdout); err != nil {
			e.Errorf("Error: %v", err)
		}
	}, func(err error) { e.Errorf("Watch errored: %v", err) })
	return 0
}
