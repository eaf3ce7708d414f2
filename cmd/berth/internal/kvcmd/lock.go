package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/kvlock"
	"berth/cmd/berth/internal/proctree"
)

var lockSpecs = []cli.Spec{{
	Name: "lock", Args: "PREFIX COMMAND...", Synopsis: "Run a command while holding a lock",
	Literal: cli.AlwaysLiteral,
	Help: "The lock is below PREFIX in the key/value store. When it is lost, or cannot be renewed\n" +
		"for 9 s, the command and its children get SIGTERM, and SIGKILL 5 s later. So by default\n" +
		"a holder rides out an outage of 7 s. With -monitor-retry N, it rides out N seconds,\n" +
		"and the successor of a dead holder starts within N + 20 s. A container outlives a killed\n" +
		"`docker run`, so stop it in a trap (docs/reference/locks.md#run-a-container).",
	New: func() cli.Action { return new(lockCommand) },
}}

type lockCommand struct {
	limit, retry                           int
	name                                   string
	timeout, try                           time.Duration
	childStatus, passStdin, shell, verbose bool
}

func (c *lockCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter of the lock; empty is the agent's own")
	f.IntVar(&c.limit, "n", 1, "maximum holders; 1 is a lock, more is a semaphore")
	f.StringVar(&c.name, "name", "", "name of the session")
	f.DurationVar(&c.timeout, "timeout", 0, "give up after this time; 0 is never")
	f.DurationVar(&c.try, "try", 0, "old name of -timeout")
	f.IntVar(&c.retry, "monitor-retry", 0,
		"retries, a second apart, before the lock counts as lost; unless given, an outage may last 7 s")
	f.BoolVar(&c.childStatus, "child-exit-code", false, "exit with 2 when the command fails")
	f.BoolVar(&c.passStdin, "pass-stdin", false, "pass standard input to the command")
	f.BoolVar(&c.shell, "shell", true, "run the command with /bin/sh")
	f.BoolVar(&c.verbose, "verbose", false, "print progress")
}

// exitChild is the exit status when the command has failed and -child-exit-code is set.
const exitChild = 2

// lockStopTime is how long it takes to end the command, with a second for SIGKILL to take effect.
const lockStopTime = proctree.Grace + time.Second

func (c *lockCommand) Run(e *cli.Env, args []string) int {
	if len(args) < 2 {
		return e.Errorf("Error: lock needs a PREFIX and a COMMAND")
	}
	if c.limit < 1 {
		return e.Errorf("Error: -n %d: at least one must be able to hold the lock", c.limit)
	}
	argv := args[1:]
	if c.shell {
		argv = []string{"/bin/sh", "-c", strings.Join(argv, " ")}
	}
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	l, err := kvlock.Open(ctx, c.config(e, args))
	if err != nil {
		return e.Errorf("Lock setup failed: %v", err)
	}
	return c.locked(ctx, e, l, argv)
}

func (c *lockCommand) config(e *cli.Env, args []string) kvlock.Config {
	cfg := kvlock.Config{
		Agent: e.Agent, Prefix: strings.TrimPrefix(args[0], "/"), Name: c.name, Limit: c.limit, StopTime: lockStopTime,
		OnOutage: func(err error) { e.Errorf("Still waiting for the lock: %v", err) },
	}
	if cfg.Name == "" {
		cfg.Name = fmt.Sprintf("berth lock for '%s' at '%s'", strings.Join(args[1:], " "), cfg.Prefix)
	}
	if e.Flags.Given("monitor-retry") {
		cfg.Retries = &c.retry
	}
	if most := cfg.MaxRetries(); c.retry > most {
		e.Errorf("Warning: -monitor-retry counts as %d, since a session lasts a day at most. "+
			"If this holder dies, the next one waits a day; fewer retries shorten that (docs/reference/locks.md)", most)
	}
	return cfg
}

// locked acquires the lock and runs the command.
func (c *lockCommand) locked(ctx context.Context, e *cli.Env, l *kvlock.Lock, argv []string) int {
	c.say(e, "Attempting lock acquisition")
	acquiring, giveUp := ctx, context.CancelFunc(func() {})
	if wait := max(c.timeout, c.try); wait > 0 {
		acquiring, giveUp = context.WithTimeout(ctx, wait)
	}
	deadline, err := l.Acquire(acquiring)
	giveUp()
	defer c.release(ctx, e, l, err == nil)
	switch {
	case err != nil && errors.Is(acquiring.Err(), context.DeadlineExceeded):
		return e.Errorf("Error: the lock was not free within %v", max(c.timeout, c.try))
	case ctx.Err() != nil:
		return e.Errorf("Shutdown triggered before the lock was acquired")
	case err != nil:
		return e.Errorf("Lock acquisition failed: %v", err)
	}
	c.say(e, "Starting handler '"+strings.Join(argv, " ")+"'")
	lost, err := runHolding(ctx, l, c.command(e, argv), deadline)
	return c.status(ctx, e, lost, err)
}

func (c *lockCommand) release(ctx context.Context, e *cli.Env, l *kvlock.Lock, held bool) {
	if released := l.Close(ctx); held && released {
		c.say(e, "Cleanup succeeded")
	} else if held {
		e.Errorf("Warning: the lock could not be released, so its next holder waits for the session to expire (docs/reference/locks.md)")
	}
}

func (c *lockCommand) say(e *cli.Env, text string) {
	if c.verbose {
		e.Printf("%s", text)
	}
}

func (c *lockCommand) command(e *cli.Env, argv []string) proctree.Command {
	cmd := proctree.Command{
		Argv: argv, Env: append(append([]string{}, e.Vars...), "CONSUL_LOCK_HELD=true", "BERTH_LOCK_HELD=true"),
		Stdin: strings.NewReader(""), Stdout: e.Stdout, Stderr: e.Stderr,
	}
	if c.passStdin {
		cmd.Stdin = e.Stdin
	}
	return cmd
}

var errNotRenewed = errors.New("the session was not renewed in time")

// runHolding runs the command, and ends it when the lock is lost or ctx ends.
func runHolding(ctx context.Context, l *kvlock.Lock, cmd proctree.Command, deadline time.Time) (lost, err error) {
	p, err := proctree.Start(cmd, deadline)
	if err != nil {
		return nil, err
	}
	running, end := context.WithCancelCause(ctx)
	defer end(nil)
	holding, letGo := context.WithCancel(context.WithoutCancel(ctx)) // a command that shuts down still needs the lock
	var holder sync.WaitGroup
	holder.Go(func() { end(l.Hold(holding, p.Extend)) })
	defer holder.Wait()
	defer letGo()
	if err = p.Wait(running); errors.Is(err, proctree.ErrDeadline) {
		end(errNotRenewed)
	}
	return context.Cause(running), err
}

// status reports how the command has ended.
func (c *lockCommand) status(ctx context.Context, e *cli.Env, lost, err error) int {
	switch {
	case lost != nil && ctx.Err() == nil:
		return e.Errorf("Lock lost, the command was ended: %v", lost)
	case ctx.Err() != nil:
		return e.Errorf("Shutdown triggered, the command was ended")
	case err != nil && c.childStatus:
		e.Errorf("Error running handler: %v", err)
		return exitChild
	case err != nil:
		return e.Errorf("Error running handler: %v", err)
	}
	return 0
}
