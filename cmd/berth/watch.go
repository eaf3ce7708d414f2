package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"berth/daemon"
	"berth/daemon/options"
)

var watchSpecs = []spec{{
	name: "watch", args: "[COMMAND...]", synopsis: "Watch for changes and run a command on each",
	literal: always,
	help: "Without a command, prints the current state as JSON. With one, runs the command at once\n" +
		"and at every change, with the JSON on standard input and CONSUL_INDEX in its environment.",
	make: func() action { return new(watchCommand) },
}}

type watchCommand struct {
	typ, key, prefix, service string
	state, name, filter       string
	tags                      words
	passing, shell            bool
}

func (c *watchCommand) flags(f *flagSet) {
	f.server()
	f.formats()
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

func (c *watchCommand) run(e *env, args []string) int {
	w, err := c.watch(args)
	if err != nil {
		return e.errorf("Error: %v", err)
	}
	p := e.agent.Watch(w.Type, w.Params)
	if len(args) == 0 {
		result, _, err := p.Ask(e.ctx, 0)
		if err != nil {
			return e.errorf("Error querying agent: %v", err)
		}
		if string(bytes.TrimSpace(result)) == "[]" {
			e.suggestService(c.service)
		}
		var out bytes.Buffer
		if err := json.Indent(&out, result, "", "    "); err != nil {
			return e.errorf("Error: %v", err)
		}
		e.result(json.RawMessage(out.Bytes()))
		e.text(out.String())
		return 0
	}
	if e.wantsJSON() {
		return e.errorf("Error: leave out -format and -json: COMMAND always gets JSON on its standard input")
	}
	p.Follow(e.ctx, func(index uint64, result json.RawMessage) {
		if err := daemon.RunHandler(e.ctx, w, index, result, e.vars, e.stdout); err != nil {
			e.errorf("Error: %v", err)
		}
	}, func(err error) { e.errorf("Watch errored: %v", err) })
	return 0
}
