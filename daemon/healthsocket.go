package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"berth/daemon/internal/localsocket"
	"berth/internal/dropin/image"
	"berth/internal/signal"
	"berth/registrator"
	"berth/registrator/registry"
)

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
