package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	ossignal "os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"berth/daemon/internal/localsocket"
	"berth/daemon/internal/logoutput"
	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/dropin/image"
	"berth/internal/host/sdnotify"
	"berth/internal/signal"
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
	ctx, stop := ossignal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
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

// healthSocket returns the address for the HEALTHCHECK of berth's images, and "" on a host.
func healthSocket() string { return image.Detect(os.Environ()).HealthSocket() }

// registratorHealth answers `berth health` for a registrator that runs without an agent. Its
// fields are set as the start goes on.
type registratorHealth struct {
	sink   atomic.Pointer[registry.Sink]
	docker atomic.Pointer[registrator.Registrator]
}

// agentPatience is less than the timeout of the image's HEALTHCHECK, so that it gets the reason.
const agentPatience = 2 * time.Second

// serve answers at the health socket, if there is one, until stop is called.
func (h *registratorHealth) serve(ctx context.Context, log *slog.Logger) (stop func()) {
	socket := healthSocket()
	if socket == "" {
		return func() {}
	}
	return signal.Start(ctx, func(ctx context.Context) {
		if err := localsocket.ServeHealth(ctx, socket, h, log); err != nil {
			log.Error("`berth health` gets no more responses", "err", err)
		}
	})
}

// ServeHTTP implements http.Handler.
func (h *registratorHealth) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response := struct {
		Registrator bool
		Problems    []string
	}{Registrator: true}
	if err := h.check(r.Context()); err != nil {
		response.Problems = []string{err.Error()}
	}
	_ = json.NewEncoder(w).Encode(response) // the client has gone
}

func (h *registratorHealth) check(ctx context.Context) error {
	sink, docker := h.sink.Load(), h.docker.Load()
	if sink == nil {
		return errors.New("the registrator waits for Docker: its log has the cause")
	}
	ctx, cancel := context.WithTimeout(ctx, agentPatience)
	defer cancel()
	if err := sink.Trouble(ctx); err != nil {
		return fmt.Errorf("services cannot be registered at the agent: %w", err)
	}
	if docker == nil {
		return errors.New("the registrator has not reached the agent yet")
	}
	if err := docker.Ready(); err != nil {
		return err
	}
	return docker.AddressTrouble()
}
