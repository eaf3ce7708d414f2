package kvcmd

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os/signal"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/daemon"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var execSpecs = []cli.Spec{{
	Name: "exec", Args: "COMMAND...", Synopsis: "Run a command on many nodes",
	Literal: cli.AlwaysLiteral,
	Help:    "Only agents with disable_remote_exec = false take part. The command is sent through the key/value\nstore and a user event; the filters are regular expressions. - reads a script from stdin.",
	New:     func() cli.Action { return new(execCommand) },
}}

type execCommand struct {
	node, service, tag, prefix string
	shell, verbose             bool
	wait, waitRepl             time.Duration
}

func (c *execCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter to run in; empty is the agent's own")
	f.StringVar(&c.node, "node", "", "only on nodes whose name matches")
	f.StringVar(&c.service, "service", "", "only on nodes with a service that matches")
	f.StringVar(&c.tag, "tag", "", "only where that service has a tag that matches")
	f.StringVar(&c.prefix, "prefix", daemon.ExecName, "prefix in the key/value store")
	f.BoolVar(&c.shell, "shell", true, "run the command with /bin/sh")
	f.DurationVar(&c.wait, "wait", 2*time.Second, "stop after this long without a response")
	f.DurationVar(&c.waitRepl, "wait-repl", 200*time.Millisecond, "wait this long for the job to replicate before firing the event")
	f.BoolVar(&c.verbose, "verbose", false, "print progress")
}

func (c *execCommand) Run(e *cli.Env, args []string) int {
	switch {
	case len(args) == 0:
		return e.Errorf("Error: exec needs a COMMAND")
	case c.tag != "" && c.service == "":
		return e.Errorf("Error: Cannot provide tag filter without service filter")
	}
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	job := daemon.ExecJob{Command: strings.Join(args, " "), Wait: c.wait}
	switch {
	case len(args) == 1 && args[0] == "-":
		job.Command = ""
		var err error
		if job.Script, err = io.ReadAll(e.Stdin); err != nil {
			return e.Errorf("Error reading the script: %v", err)
		}
	case !c.shell:
		job.Command, job.Args = "", args
	}
	options := client.SessionOptions{Name: "berth exec", TTL: "60s", Behavior: berth.SessionDelete}
	session, err := e.Agent.Session().Create(ctx, options)
	if err != nil {
		return e.Errorf("Error creating session: %v", err)
	}
	defer c.cleanUp(ctx, e, session)
	text, _ := json.Marshal(job) // it has only strings and numbers
	ok, err := e.Agent.KV().Put(ctx, path.Join(c.prefix, session, "job"), text, client.PutOptions{Acquire: session})
	if err != nil || !ok {
		return e.Errorf("Error uploading the job: %v", err)
	}
	if backoff.Sleep(ctx, c.waitRepl) != nil {
		return 1
	}
	filter := client.EventFilter{Node: c.node, Service: c.service, Tag: c.tag}
	payload, _ := json.Marshal(daemon.ExecEvent{Prefix: c.prefix, Session: session}) // it has only strings
	if _, err := e.Agent.Event().Fire(ctx, daemon.ExecName, payload, filter); err != nil {
		return e.Errorf("Error firing the event: %v", err)
	}
	return c.collect(ctx, e, session)
}

// cleanUp removes the job and all answers from the key/value store.
func (c *execCommand) cleanUp(ctx context.Context, e *cli.Env, session string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	_ = e.Agent.Session().Destroy(ctx, session)
	_, _ = e.Agent.KV().Delete(ctx, path.Join(c.prefix, session)+"/", client.DeleteOptions{Recurse: true})
}

// collect prints answers until no agent has answered for c.wait.
func (c *execCommand) collect(ctx context.Context, e *cli.Env, session string) int {
	dir := path.Join(c.prefix, session) + "/"
	seen, acked, exited, failed := map[string]bool{}, 0, 0, 0
	quiet := time.Now()
	for time.Since(quiet) < c.wait && ctx.Err() == nil {
		entries, err := e.Agent.KV().List(ctx, dir)
		if err != nil && !client.HasStatus(err, http.StatusNotFound) {
			return e.Errorf("Error reading answers: %v", err)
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
					e.Printf("%s", node+": acknowledged")
				}
			case what == "exit":
				exited++
				if code, _ := strconv.Atoi(string(kv.Value)); code != 0 {
					failed++
				}
				e.Printf("==> %s: finished with exit code %s", node, kv.Value)
			case strings.HasPrefix(what, "out/"):
				for line := range strings.Lines(string(kv.Value)) {
					e.Text("    " + plain.Line(node) + ": " + strings.TrimRight(line, "\n"))
				}
			}
		}
		if backoff.Sleep(ctx, 100*time.Millisecond) != nil {
			break
		}
	}
	e.Printf("%d / %d node(s) completed / acknowledged", exited, acked)
	if acked == 0 {
		e.Errorf("No agent took the command: it needs disable_remote_exec = false, and filters that match")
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
