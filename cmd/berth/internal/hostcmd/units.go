package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/thishost"
	"berth/daemon"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/watcher"
	"berth/internal/host/sdnotify"
	"berth/internal/logs"
)

// unitSpecs are the commands that only systemd and the packages run.
var unitSpecs = []cli.Spec{{
	Name: "host standby", Args: "IP:PORT...", Synopsis: "Forward outside names while no agent answers",
	Help: "`berth host install` runs this command as berth-standby.service.",
	New:  func() cli.Action { return new(hostStandby) },
}, {
	Name: "host watch", Synopsis: "Repair resolv.conf and berth's address when other programs change them",
	Help: "`berth host install` runs this command as berth-watch.service.",
	New:  func() cli.Action { return new(hostWatch) },
}, {
	Name: "host reconcile", Synopsis: "Bring this host's resolver settings up to date",
	Help: "An upgrade of the package runs this command. Unlike `berth host install`, it makes no new\n" +
		"installation, and leaves the files that you have changed.",
	New: func() cli.Action { return new(hostReconcile) },
}, {
	Name: "host reload", Synopsis: "Reload the agent of this unit",
	Help: "`systemctl reload berth` runs this command. It fails if the configuration has an error.",
	New:  func() cli.Action { return new(hostReload) },
}}

type hostStandby struct {
	check bool
}

func (c *hostStandby) Flags(f *cli.FlagSet) {
	f.BoolVar(&c.check, "check", false, "only exit with status 0, which a release without this command does not")
}

func (c *hostStandby) Run(e *cli.Env, args []string) int {
	if c.check {
		return 0
	}
	if len(args) == 0 {
		return e.WrongUsage("Error: name the addresses at which the agent answers, such as 127.0.0.1:53")
	}
	for _, addr := range args {
		if _, err := netip.ParseAddrPort(addr); err != nil {
			return e.WrongUsage("Error: %q is not IP:PORT", addr)
		}
	}
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	ctx = sdnotify.Claim(ctx)
	go sdnotify.KeepAlive(ctx) // it ends with ctx
	if err := daemon.RunStandby(ctx, args, e.Stdout); err != nil {
		e.Errorf("Error: %v", err)
		return cli.ExitNoDNS // after ExitFailed the unit does not restart
	}
	return 0
}

type hostWatch struct{}

func (*hostWatch) Flags(*cli.FlagSet) {}

func (*hostWatch) Run(e *cli.Env, args []string) int {
	return onHost(e, args, func(ctx context.Context, h *hostdns.Host) error {
		if h.EUID() != 0 || !h.Exists(hostdns.WatchUnit) {
			return errors.New("this command is for the unit " + hostdns.WatchName + ", which `berth host install` sets up")
		}
		program, err := os.Executable()
		if err == nil {
			watcher.Run(ctx, h, program, logs.New(e.Stdout, slog.LevelInfo, false).Logger())
		}
		return err
	})
}

type hostReconcile struct{}

func (*hostReconcile) Flags(*cli.FlagSet) {}

func (*hostReconcile) Run(e *cli.Env, args []string) int {
	return onHost(e, args, func(ctx context.Context, h *hostdns.Host) error {
		if h.EUID() != 0 {
			return errors.New("this command changes files of the system and needs root")
		}
		defer thishost.WarnOfHook(e)
		h.Details = io.Discard
		switch err := install.Reconcile(ctx, h); {
		case errors.Is(err, install.ErrHeldBehind):
			e.Errorf("Warning: %v", err)
		case err != nil && !errors.Is(err, hostdns.ErrNotInstalled):
			return fmt.Errorf("this host's resolver settings were not updated: %w\nCorrect that, and run `berth host install`", err)
		}
		return nil
	})
}

type hostReload struct{}

func (*hostReload) Flags(*cli.FlagSet) {}

// socketWait covers the moment between an agent's report that it is ready and its socket.
const socketWait = 2 * time.Second

func (*hostReload) Run(e *cli.Env, _ []string) int {
	path := sdnotify.ReloadSocket()
	if path == "" {
		return e.WrongUsage("Error: this command is for the unit: run `systemctl reload berth` or `berth reload`")
	}
	wait, cancel := context.WithTimeout(e.Ctx, socketWait)
	defer cancel()
	for _, err := os.Stat(path); err != nil; _, err = os.Stat(path) {
		if backoff.Sleep(wait, 20*time.Millisecond) != nil {
			return e.Errorf("Error: the agent has not started, so there is nothing to reload: see `berth status`")
		}
	}
	err := client.AtSocket(path).Put(e.Ctx, "/", nil, nil, nil)
	if refused, ok := errors.AsType[*client.StatusError](err); ok {
		return e.Errorf("Error: nothing was reloaded: %s", refused.Text)
	}
	return hostExit(e, err)
}
