package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/proctree"
)

var lockSpecs = []cli.Spec{{
	Name: "lock", Args: "PREFIX COMMAND...", Synopsis: "Run a command while holding a lock",
	Literal: cli.AlwaysLiteral,
	Help: "The lock is below PREFIX in the key/value store. When it is lost, the command and its\n" +
		"children get SIGTERM, and SIGKILL 5 s later.",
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
	f.IntVar(&c.retry, "monitor-retry", 3, "failed requests in a row after which the lock counts as lost")
	f.BoolVar(&c.childStatus, "child-exit-code", false, "exit with 2 when the command fails")
	f.BoolVar(&c.passStdin, "pass-stdin", false, "pass standard input to the command")
	f.BoolVar(&c.shell, "shell", true, "run the command with /bin/sh")
	f.BoolVar(&c.verbose, "verbose", false, "print progress")
}

// exitChild is the exit status when the command has failed and -child-exit-code is set.
const exitChild = 2

// lockGrace is how long the command has between SIGTERM and SIGKILL.
const lockGrace = 5 * time.Second

func (c *lockCommand) Run(e *cli.Env, args []string) int {
	if len(args) < 2 {
		return e.Errorf("Error: lock needs a PREFIX and a COMMAND")
	}
	if c.limit < 1 {
		return e.Errorf("Error: -n %d: at least one must be able to hold the lock", c.limit)
	}
	prefix := strings.TrimPrefix(args[0], "/")
	argv := args[1:]
	if c.shell {
		argv = []string{"/bin/sh", "-c", strings.Join(argv, " ")}
	}
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	l := &locker{cl: e.Agent, prefix: prefix, limit: c.limit, name: c.name}
	if l.name == "" {
		l.name = fmt.Sprintf("berth lock for '%s' at '%s'", strings.Join(args[1:], " "), prefix)
	}
	return c.locked(ctx, e, l, argv)
}

// locked acquires the lock, runs the command and releases the lock.
func (c *lockCommand) locked(ctx context.Context, e *cli.Env, l *locker, argv []string) int {
	if err := l.begin(ctx); err != nil {
		return e.Errorf("Lock setup failed: %v", err)
	}
	renewing, endRenewal := context.WithCancel(context.WithoutCancel(ctx))
	renewed := make(chan struct{})
	go func() { defer close(renewed); l.renew(renewing) }()
	defer func() {
		endRenewal()
		<-renewed
		after, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		l.release(after)
		cancel()
	}()
	c.say(e, "Attempting lock acquisition")
	acquiring, giveUp := ctx, context.CancelFunc(func() {})
	if wait := max(c.timeout, c.try); wait > 0 {
		acquiring, giveUp = context.WithTimeout(ctx, wait)
	}
	err := l.acquire(acquiring)
	giveUp()
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return e.Errorf("Error: the lock was not free within %v", max(c.timeout, c.try))
	case ctx.Err() != nil:
		return e.Errorf("Shutdown triggered before the lock was acquired")
	case err != nil:
		return e.Errorf("Lock acquisition failed: %v", err)
	}
	return c.child(ctx, e, l, argv)
}

func (c *lockCommand) say(e *cli.Env, text string) {
	if c.verbose {
		e.Printf("%s", text)
	}
}

// child runs the command, and ends it when the lock is lost.
func (c *lockCommand) child(ctx context.Context, e *cli.Env, l *locker, argv []string) int {
	holding, lost := context.WithCancelCause(ctx)
	watching := make(chan struct{})
	go func() {
		defer close(watching)
		if err := l.held(holding, c.retry); err != nil {
			lost(err)
		}
	}()
	cmd := exec.CommandContext(holding, argv[0], argv[1:]...)
	cmd.Env = append(append([]string{}, e.Vars...), "CONSUL_LOCK_HELD=true", "BERTH_LOCK_HELD=true")
	cmd.Stdout, cmd.Stderr = e.Stdout, e.Stderr
	if c.passStdin {
		cmd.Stdin = e.Stdin
	} else {
		cmd.Stdin = strings.NewReader("")
	}
	cmd.Cancel = func() error {
		proctree.Terminate(cmd.Process, lockGrace)
		return nil
	}
	cmd.WaitDelay = lockGrace
	c.say(e, "Starting handler '"+strings.Join(argv, " ")+"'")
	err := cmd.Run()
	cause := context.Cause(holding)
	lost(nil)
	<-watching
	c.say(e, "Cleanup succeeded")
	switch {
	case cause != nil && ctx.Err() == nil:
		return e.Errorf("Lock lost, the command was ended: %v", cause)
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
