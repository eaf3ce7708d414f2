package main

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"os/signal"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"berth"
	"berth/daemon"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var execSpecs = []spec{{
	name: "exec", args: "COMMAND...", synopsis: "Run a command on many nodes",
	literal: always,
	help:    "Only agents with disable_remote_exec = false take part. The command is sent through the key/value\nstore and a user event; the filters are regular expressions. - reads a script from stdin.",
	make:    func() action { return new(execCommand) },
}}

type execCommand struct {
	node, service, tag, prefix string
	shell, verbose             bool
	wait, waitRepl             time.Duration
}

func (c *execCommand) flags(f *flagSet) {
	f.http()
	f.datacenter("datacenter to run in; empty is the agent's own")
	f.StringVar(&c.node, "node", "", "only on nodes whose name matches")
	f.StringVar(&c.service, "service", "", "only on nodes with a service that matches")
	f.StringVar(&c.tag, "tag", "", "only where that service has a tag that matches")
	f.StringVar(&c.prefix, "prefix", daemon.ExecName, "prefix in the key/value store")
	f.BoolVar(&c.shell, "shell", true, "run the command with /bin/sh")
	f.DurationVar(&c.wait, "wait", 2*time.Second, "stop after this long without a response")
	f.DurationVar(&c.waitRepl, "wait-repl", 200*time.Millisecond, "wait this long for the job to replicate before firing the event")
	f.BoolVar(&c.verbose, "verbose", false, "print progress")
}

func (c *execCommand) run(e *env, args []string) int {
	switch {
	case len(args) == 0:
		return e.errorf("Error: exec needs a COMMAND")
	case c.tag != "" && c.service == "":
		return e.errorf("Error: Cannot provide tag filter without service filter")
	}
	ctx, stop := signal.NotifyContext(e.ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	job := daemon.ExecJob{Command: strings.Join(args, " "), Wait: c.wait}
	switch {
	case len(args) == 1 && args[0] == "-":
		job.Command = ""
		var err error
		if job.Script, err = io.ReadAll(e.stdin); err != nil {
			return e.errorf("Error reading the script: %v", err)
		}
	case !c.shell:
		job.Command, job.Args = "", args
	}
	var session struct{ ID string }
	body := map[string]string{"Name": "berth exec", "TTL": "60s", "Behavior": berth.SessionDelete}
	if err := e.agent.Put(ctx, "/v1/session/create", nil, body, &session); err != nil {
		return e.errorf("Error creating session: %v", err)
	}
	defer c.cleanUp(ctx, e, session.ID)
	var ok bool
	if err := e.agent.Put(ctx, client.KeyPath(path.Join(c.prefix, session.ID, "job")), client.Query("acquire", session.ID), job, &ok); err != nil || !ok {
		return e.errorf("Error uploading the job: %v", err)
	}
	if backoff.Sleep(ctx, c.waitRepl) != nil {
		return 1
	}
	q := client.Query("node", c.node, "service", c.service, "tag", c.tag)
	if err := e.agent.Put(ctx, "/v1/event/fire/"+daemon.ExecName, q, daemon.ExecEvent{Prefix: c.prefix, Session: session.ID}, nil); err != nil {
		return e.errorf("Error firing the event: %v", err)
	}
	return c.collect(ctx, e, session.ID)
}

// cleanUp removes the job and all answers from the key/value store.
func (c *execCommand) cleanUp(ctx context.Context, e *env, session string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	_ = e.agent.Put(ctx, "/v1/session/destroy/"+session, nil, nil, nil)
	q := url.Values{"recurse": {""}}
	_ = e.agent.Call(ctx, http.MethodDelete, client.KeyPath(path.Join(c.prefix, session)+"/"), q, nil, nil)
}

// collect prints answers until no agent has answered for c.wait.
func (c *execCommand) collect(ctx context.Context, e *env, session string) int {
	dir := path.Join(c.prefix, session) + "/"
	seen, acked, exited, failed := map[string]bool{}, 0, 0, 0
	quiet := time.Now()
	for time.Since(quiet) < c.wait && ctx.Err() == nil {
		var entries []berth.KVEntry
		q := url.Values{"recurse": {""}}
		if err := e.agent.Get(ctx, client.KeyPath(dir), q, &entries); err != nil && !client.HasStatus(err, http.StatusNotFound) {
			return e.errorf("Error reading answers: %v", err)
		}
		slices.SortStableFunc(entries, func(a, b berth.KVEntry) int { return exitLast(a.Key) - exitLast(b.Key) })
		for _, kv := range entries {
			rest := strings.TrimPrefix(kv.Key, dir)
			node, what, ok := strings.Cut(rest, "/")
			if !ok || seen[kv.Key] {
				continue
			}
			seen[kv.Key], quiet = true, time.Now()
			switch {
			case what == "ack":
				acked++
				if c.verbose {
					e.printf("%s", node+": acknowledged")
				}
			case what == "exit":
				exited++
				if code, _ := strconv.Atoi(string(kv.Value)); code != 0 {
					failed++
				}
				e.printf("==> %s: finished with exit code %s", node, kv.Value)
			case strings.HasPrefix(what, "out/"):
				for line := range strings.Lines(string(kv.Value)) {
					e.text("    " + plain.Line(node) + ": " + strings.TrimRight(line, "\n"))
				}
			}
		}
		if backoff.Sleep(ctx, 100*time.Millisecond) != nil {
			break
		}
	}
	e.printf("%d / %d node(s) completed / acknowledged", exited, acked)
	if acked == 0 {
		e.errorf("No agent took the command: it needs disable_remote_exec = false, and filters that match")
	}
	if failed > 0 || ctx.Err() != nil {
		return exitChild
	}
	return 0
}

// exitLast sorts the exit status of a node after its output.
func exitLast(key string) int {
	if path.Base(key) == "exit" {
		return 1
	}
	return 0
}
