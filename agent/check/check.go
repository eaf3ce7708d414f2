// Package check runs health checks. A Runner does one run of a check, the Scheduler decides when it runs, and Hysteresis
// makes a status of several results. The package knows nothing of services or of the catalog.
package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/text/redact"
)

// Result is the outcome of one run.
type Result struct {
	Status   string // berth.StatusPassing, StatusWarning or StatusCritical
	Output   string
	Final    bool          // changes the status at once, whatever the thresholds: a command did not end in time
	TimedOut bool          // critical because nothing answered in time
	Skipped  bool          // the check could not run, which says nothing about the instance; Output has the reason
	Took     time.Duration // set by the Scheduler
}

// Runner does one run of a check. It has a timeout of its own and stops when ctx ends.
type Runner interface {
	Run(ctx context.Context) Result
}

// Timeouts of checks that set none.
const (
	defaultTimeout       = 10 * time.Second
	defaultScriptTimeout = 30 * time.Second
)

// Config of the runners.
type Config struct {
	Logger    *slog.Logger
	OutputMax int          // bytes of output kept unless the check says otherwise; 0: 4096
	Docker    DockerClient // for checks that run in containers; nil: DOCKER_HOST or the default socket
	Nodes     Nodes        // for alias checks of other nodes

	// TLS has the certificate and the authorities for checks with TLS. nil: no certificate, and the authorities of the system.
	TLS func() *tls.Config

	// Own tells whether this agent itself listens at addr, where no confined check may connect. nil: nowhere.
	Own func(network string, addr netip.AddrPort) bool
}

// Runners makes runners and has their connection to the Docker engine. It is safe for concurrent use.
type Runners struct {
	cfg Config

	mu     sync.Mutex // guards engine
	engine *engine
}

// NewRunners makes no connection.
func NewRunners(cfg Config) *Runners {
	if cfg.OutputMax <= 0 {
		cfg.OutputMax = DefaultOutputMax
	}
	if cfg.Docker == nil {
		cfg.Docker = dockerFromEnv
	}
	return &Runners{cfg: cfg}
}

// New makes the runner of a check. A confined check was asked for by a container's label: it connects only to the address
// in its definition, or with ForeignTargets also to other hosts.
//
// The output has no credentials of URLs, since everyone who reads the catalog or gets notifications can see it.
func (r *Runners) New(def *berth.CheckDefinition, confined bool) (Runner, error) {
	runner, err := r.ofKind(def, confined)
	if err != nil || def.Kind() == berth.CheckAlias { // An alias repeats what the catalog has.
		return runner, err
	}
	target := cmp.Or(def.GRPC, def.HTTP, def.TCP, def.UDP, def.H2PING, redact.FirstURL(def.ScriptArgs))
	return redacting{runner, redact.Target(target)}, nil
}

type redacting struct {
	Runner
	hide func(output string) string
}

func (r redacting) Run(ctx context.Context) Result {
	result := r.Runner.Run(ctx)
	result.Output = r.hide(result.Output)
	return result
}

// ofKind has a case for each type of check, whose runner is in a file of this package. Its fields and its name stand in
// berth.CheckTarget and CheckTarget.Kind.
func (r *Runners) ofKind(def *berth.CheckDefinition, confined bool) (Runner, error) {
	outputMax := cmp.Or(def.OutputMaxSize, r.cfg.OutputMax)
	scriptTimeout := cmp.Or(def.Timeout.D(), defaultScriptTimeout)
	to := func(addr string, withTLS bool) endpoint { return r.endpoint(def, confined, addr, withTLS) }
	switch def.Kind() {
	case berth.CheckHTTP:
		return r.newHTTP(def, confined, outputMax)
	case berth.CheckTCP:
		return &tcpRunner{endpoint: to(def.TCP, def.TCPUseTLS), backend: to(def.Backend, false)}, nil
	case berth.CheckUDP:
		return &udpRunner{to(def.UDP, false), cmp.Or(def.Timeout.D(), silentWait)}, nil
	case berth.CheckGRPC:
		addr, service, _ := strings.Cut(def.GRPC, "/")
		return &grpcRunner{endpoint: to(addr, def.GRPCUseTLS), target: def.GRPC, service: service}, nil
	case berth.CheckH2PING:
		return newH2Ping(to(def.H2PING, def.H2PingUseTLS)), nil
	case berth.CheckScript:
		return &scriptRunner{args: def.ScriptArgs, timeout: scriptTimeout, outputMax: outputMax}, nil
	case berth.CheckDocker:
		return &execRunner{
			engine: r.dockerEngine, container: def.DockerContainerID, argv: execArgv(def),
			timeout: scriptTimeout, outputMax: outputMax, fromLabel: confined,
		}, nil
	case berth.CheckAlias:
		if def.AliasNode != "" {
			return &aliasRunner{nodes: r.cfg.Nodes, node: def.AliasNode, service: def.AliasService}, nil
		}
	case berth.CheckOSService:
		return nil, fmt.Errorf("check %q: OSService checks are for Windows services and not implemented on this platform", def.ID)
	}
	return nil, fmt.Errorf("check %q: a check of type %q is not run by the agent", def.ID, def.Kind())
}

// Close ends idle connections. Runners that are used later make new ones.
func (r *Runners) Close() {
	r.mu.Lock()
	engine := r.engine
	r.engine = nil
	r.mu.Unlock()
	if engine != nil {
		engine.Close()
	}
}

func critical(format string, args ...any) Result {
	return Result{Status: berth.StatusCritical, Output: fmt.Sprintf(format, args...)}
}

// orTimeout marks a critical result whose cause err is a timeout.
func (r Result) orTimeout(ctx context.Context, err error) Result {
	var netErr net.Error
	deadline, limited := ctx.Deadline() // may have passed before ctx notices
	r.TimedOut = errors.As(err, &netErr) && netErr.Timeout() || limited && !time.Now().Before(deadline)
	return r
}

func passing(format string, args ...any) Result {
	return Result{Status: berth.StatusPassing, Output: fmt.Sprintf(format, args...)}
}
