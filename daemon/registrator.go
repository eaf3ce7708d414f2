package daemon

import (
	"context"
	"fmt"
	"io"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"berth/daemon/internal/logoutput"
	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/dropin/image"
	"berth/internal/host/sdnotify"
	"berth/registrator"
	"berth/registrator/registry"
)

// leaveTime limits the last requests of a registrator that removes its services at its end.
const leaveTime = 5 * time.Second

// RunRegistrator watches Docker and keeps the containers' services registered at the agent api, until ctx ends or a stop signal
// arrives. It opens no port and keeps no file.
func RunRegistrator(ctx context.Context, sources options.Sources, api *client.Client, ui io.Writer) error {
	cfg, err := options.LoadRegistrator(sources)
	if err != nil {
		return err
	}
	out, closeLog, err := logoutput.Open(cfg.Log, ui)
	if err != nil {
		return err
	}
	defer closeLog()
	log := out.Logger()
	for _, w := range cfg.Warnings {
		log.Warn(w)
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	// Ready before the agent answers: that may take for ever.
	logNotify(log, sdnotify.FromContext(ctx).Ready())
	health := new(registratorHealth)
	defer health.serve(ctx, log)()
	o := &cfg.Registrator
	if o.Node = stableNodeName(ctx, o.Config, log); ctx.Err() != nil {
		return nil
	}
	sink := registry.New(registry.Config{Logger: log.With("part", "registry"), Agent: api, Node: o.Node,
		Resync: o.Resync, Retry: o.RetryInterval, Cleanup: o.Cleanup})
	health.sink.Store(sink)
	if err := sink.Connect(ctx, o.RetryAttempts); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return fmt.Errorf("the agent does not answer: %w", err)
	}
	rc := o.Config
	rc.Logger, rc.Sink, rc.NodeAddress, rc.AllowLoopback = log, sink, sink.Address, sink.Address().IsLoopback()
	rc.Container, rc.RemoteAgent = image.ContainerID(), true
	docker, err := registrator.New(rc)
	if err != nil {
		return err
	}
	health.docker.Store(docker)
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return docker.Run(gctx) })
	g.Go(func() error { return sink.Run(gctx) })
	err = g.Wait()
	if rc.LeaveOnExit {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTime)
		defer cancel()
		if err := sink.Compare(last, false); err != nil {
			log.Error("removing the containers' services at exit failed", "err", err)
		}
	}
	return err
}
