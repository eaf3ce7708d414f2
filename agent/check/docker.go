package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"berth"
	"berth/internal/dockerapi"
)

// engine is the connection to the Docker engine.
type engine struct{ *client.Client }

// DockerClient makes a client for the engine in whose containers checks run.
type DockerClient func() (*client.Client, error)

// dockerFromEnv uses the engine in DOCKER_HOST and Docker's other variables, or the default socket.
func dockerFromEnv() (*client.Client, error) {
	return client.NewClientWithOpts(client.FromEnv, client.WithAPIVersionNegotiation())
}

// dockerEngine makes the client when the first check needs it. All checks share it.
// A client negotiates its API version only once, so one that the engine has refused is replaced.
func (r *Runners) dockerEngine(refused *engine) (*engine, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if refused != nil && r.engine == refused {
		refused.Close() // only idle connections: other checks may still use it
		r.engine = nil
	}
	if r.engine != nil {
		return r.engine, nil
	}
	c, err := r.cfg.Docker()
	if err != nil {
		return nil, fmt.Errorf("docker engine: %w", err)
	}
	r.engine = &engine{c}
	return r.engine, nil
}

// execRunner runs a command in a container.
type execRunner struct {
	engine    func(refused *engine) (*engine, error)
	container string
	argv      []string
	timeout   time.Duration
	outputMax int
	fromLabel bool   // the registrator reports the container's end, so a missing engine is no failure
	running   string // the exec that had not ended when its time was over, or ""
}

// execArgv is the command to run. As in Consul, arguments run as they are, whatever Shell says.
// The shell gets only a whole command line in a single argument, which cannot run without one.
func execArgv(def *berth.CheckDefinition) []string {
	commandLine := len(def.ScriptArgs) == 1 && strings.ContainsAny(def.ScriptArgs[0], " \t\n;|&<>$")
	if def.Shell == "" || !commandLine {
		return def.ScriptArgs
	}
	shell := def.Shell
	if strings.HasPrefix(shell, "$") {
		shell = os.Getenv(shell[1:])
	}
	return []string{shell, "-c", def.ScriptArgs[0]}
}

// Run handles exit codes as for scripts. The engine cannot stop a command. So after a timeout, no other one is started
// until that command has ended.
func (x *execRunner) Run(parent context.Context) Result {
	ctx, cancel := context.WithTimeout(parent, x.timeout)
	defer cancel()
	engine, err := x.engine(nil)
	if err != nil {
		return critical("%v", err)
	}
	out := newTail(x.outputMax)
	code, err := x.exec(ctx, engine, out)
	if dockerapi.WrongVersion(err) {
		if engine, err = x.engine(engine); err == nil {
			code, err = x.exec(ctx, engine, out)
		}
	}
	timedOut := errors.Is(ctx.Err(), context.DeadlineExceeded)
	notRun := err != nil || code == 126 // also the code of an exec that the engine has failed to start
	switch {
	case notRun && x.fromLabel && engine != nil && x.engineAway(parent, engine, err):
		r := critical("Docker does not answer, so the check keeps its status")
		r.Skipped = true
		return r
	case timedOut:
		r := critical("Timed out (%s) running check in container %s", x.timeout, x.container)
		r.Final, r.TimedOut = true, true
		return r
	case err != nil:
		return critical("%v", dockerapi.Readable(err))
	}
	r := Result{Status: exitStatus(code), Output: out.String()}
	if code == 126 || code == 127 {
		r.Output = fmt.Sprintf("exit code %d: the container has no %q that can be run; use a command that its image contains. %s",
			code, x.argv[0], r.Output)
	}
	return r
}

// pingTimeout is how long an engine may take to show that a failed exec was not its own failure.
const pingTimeout = 2 * time.Second

// engineAway reports whether an exec failed with err because the engine is down or restarts. A starting dockerd accepts
// connections long before it responds, so the request for the exec may also time out.
func (x *execRunner) engineAway(ctx context.Context, c *engine, err error) bool {
	if client.IsErrConnectionFailed(err) || x.running == "" && errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	conn, err := c.Dialer()(ctx) // a stopping dockerd closes its socket first, and still responds on open connections
	if err == nil {
		conn.Close()
		_, err = c.Ping(ctx) // a socket proxy accepts connections without it
	}
	return err != nil
}

func (x *execRunner) exec(ctx context.Context, c *engine, out io.Writer) (code int, err error) {
	if x.running != "" {
		state, err := c.ContainerExecInspect(ctx, x.running)
		if dockerapi.WrongVersion(err) {
			return 0, err
		}
		if err == nil && state.Running {
			return 0, fmt.Errorf("the command of an earlier run still runs in container %s; none is started beside it", x.container)
		}
		x.running = ""
	}
	created, err := c.ContainerExecCreate(ctx, x.container, container.ExecOptions{
		AttachStdout: true, AttachStderr: true, Cmd: x.argv,
	})
	if err != nil {
		return 0, fmt.Errorf("exec in container %s: %w", x.container, err)
	}
	x.running = created.ID
	attached, err := c.ContainerExecAttach(ctx, created.ID, container.ExecAttachOptions{})
	if err != nil {
		return 0, fmt.Errorf("start exec in container %s: %w", x.container, err)
	}
	defer attached.Close()
	stop := context.AfterFunc(ctx, attached.Close)
	defer stop()
	if _, err := stdcopy.StdCopy(out, out, attached.Reader); err != nil && ctx.Err() == nil {
		return 0, fmt.Errorf("read output of exec in container %s: %w", x.container, err)
	}
	state, err := c.ContainerExecInspect(ctx, created.ID)
	switch {
	case err != nil:
		return 0, fmt.Errorf("result of exec in container %s: %w", x.container, err)
	case state.Running:
		return 0, fmt.Errorf("exec in container %s closed its output but still runs", x.container)
	}
	x.running = ""
	return state.ExitCode, nil
}
