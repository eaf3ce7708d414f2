package hostcmd

import (
	"cmp"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/hostinit"
	"berth/internal/dropin/image"
	"berth/internal/host/sidecar"
	"berth/internal/logs"
	"berth/internal/text/plain"
)

var sidecarSpecs = []cli.Spec{{
	Name: "sidecar", Synopsis: "Run the agent in a container as the package does on a host",
	Help: "This is the command of " + sidecarFile + ". It keeps an agent running that reads " + hostinit.ConfigDir +
		", and lets `berth init` and `berth recover` restart it. Stopping the container is no leave.",
	New: func() cli.Action { return new(sidecarCommand) },
}}

const (
	sidecarFile  = "compose/sidecar/compose.yaml"
	exportToHost = "berth sidecar -export | tar -xC /usr/local"
	shortID      = 12 // digits of a container's ID
)

type sidecarCommand struct{ export bool }

func (c *sidecarCommand) Flags(f *cli.FlagSet) {
	f.BoolVar(&c.export, "export", false, "only print a tar archive of this program and the examples, to unpack in the host's /usr/local")
}

func (c *sidecarCommand) Run(e *cli.Env, args []string) int {
	switch {
	case len(args) > 0:
		return e.WrongUsage("Error: unexpected argument %q: the agent's options go into %s, or into variables", args[0], hostinit.ConfigDir)
	case e.Image == nil:
		return e.Errorf("Error: this command is for berth's image: on a host, install the package or run `berth agent`")
	case c.export && e.Width() > 0:
		return e.WrongUsage("Error: the archive is not for a terminal: docker compose exec -T berth %s", exportToHost)
	case c.export:
		return hostExit(e, sidecar.Export(e.Stdout, os.DirFS("/")))
	}
	for _, dir := range hostinit.SidecarDirs {
		if !e.Image.Mounted(dir) {
			return e.Errorf("Error: %s would be lost with this container: mount the host's, as %s does", dir, sidecarFile)
		}
	}
	// Docker names a container after its ID, unless it has the host's network.
	if name, _ := os.Hostname(); len(name) == shortID && strings.HasPrefix(image.ContainerID(), name) {
		return e.Errorf("Error: this container has a network of its own, so the agent could not serve its host: set `network_mode: host`")
	}
	if sidecar.Runs(sidecar.Socket) {
		return e.Errorf("Error: another container runs an agent in %s: stop that one first", hostinit.DataDir)
	}
	syscall.Umask(0o077)
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGUSR2)
	defer stop()
	forAgent := make(chan os.Signal, 4)
	signal.Notify(forAgent, syscall.SIGHUP, syscall.SIGUSR1)
	environ := slices.DeleteFunc(slices.Clone(e.Vars), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return name == joinTokenVar || name == joinTokenFileVar
	})
	if err := hostinit.Sidecar(ctx, environ, tokenOfVariables(e), plain.NewWriter(e.Stderr)); err != nil {
		return e.Errorf("Error: %v", err)
	}
	sidecar.Run(ctx, sidecar.Config{
		Log: logs.New(e.Stdout, slog.LevelInfo, false).Logger(), Stdout: e.Stdout, Stderr: e.Stderr, Signals: forAgent,
		Command: []string{"/berth", "agent", "-config-dir", hostinit.ConfigDir}, Environ: environ,
		Socket: sidecar.Socket, RuntimeDir: "/dev/shm",
	})
	return 0
}

// leaveToHost refuses a command that would take its container for the host.
func leaveToHost(e *cli.Env) int {
	return e.Errorf("Error: this container cannot see or change its host's resolver. Run on the host, as root\n\n  %s",
		onTheHost(e.Container.Args...))
}

// onTheHost returns the line that runs a command of berth on this container's host.
func onTheHost(args ...string) string {
	id := cmp.Or(image.ContainerID(), "CONTAINER")
	return "docker exec " + id[:min(len(id), shortID)] + " " + exportToHost + " && " +
		strings.Join(append([]string{sidecar.Program}, plain.Each(args, plain.Shell)...), " ")
}
