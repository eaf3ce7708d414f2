package daemon

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"time"

	"berth"
	"berth/daemon/internal/dnslisten"
	"berth/daemon/internal/telemetry"
	"berth/daemon/options"
	"berth/internal/logs"
	"berth/store"
)

// machineParts wait for the kernel or tune the whole process, so a simulation leaves them out.
var machineParts = []string{"dns", "cli socket", "admin socket", "health socket", "address", "host dns", "gc pace", "memory"}

// Simulated is an agent whose only sockets are those of its store.
type Simulated struct {
	*store.Store
	API     http.Handler
	Signals chan os.Signal
	d       *daemon
	answers chan struct{} // closed when DNS would read its sockets
}

// OpenSimulated needs a configuration without listeners for HTTP and DNS.
func OpenSimulated(ctx context.Context, cfg *options.Config, log *slog.Logger) (*Simulated, error) {
	d := &daemon{cfg: cfg, log: log, out: logs.New(io.Discard, slog.LevelError, false)}
	d.listeners = &dnslisten.Listeners{Log: log, Options: cfg}
	d.metrics = telemetry.Discard()
	if err := d.open(ctx); err != nil {
		return nil, err
	}
	d.cliSockets.Close()
	d.dns.CatalogChanged([]berth.Change{{All: true}}) // as its Run does
	return &Simulated{d.store, d.api.Handler(), make(chan os.Signal, 1), d, make(chan struct{})}, nil
}

// Run takes one signal at most.
func (s *Simulated) Run(ctx context.Context) error {
	parts := s.d.parts()
	for i, p := range parts {
		if slices.Contains(machineParts, p.Name) {
			parts[i].Run = func(ctx context.Context) error { <-ctx.Done(); return nil }
		}
	}
	go func() { s.d.awaitCatalog(ctx); close(s.answers) }()
	return s.d.run(ctx, parts, func(ctx context.Context) func() {
		go func() {
			select {
			case signal := <-s.Signals:
				s.d.onSignal(signal, time.Time{})
			case <-ctx.Done():
			}
		}()
		return func() {}
	})
}

// BeforeShutdown is what berth-shutdown.service asks for.
func (s *Simulated) BeforeShutdown(ctx context.Context) { s.d.withdrawal.BeforeShutdown(ctx) }

// Resolve waits for the stored catalog, as a query in the socket does.
func (s *Simulated) Resolve(ctx context.Context, name string) (berth.Resolution, error) {
	select {
	case <-s.answers:
	case <-time.After(catalogWait):
	}
	return s.d.dns.Resolve(ctx, name, "A")
}
