package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/dropin/image"
	"berth/registrator"

	"golang.org/x/sys/unix"
)

// runInImage runs the command of a container of berth's images.
func runInImage(e *cli.Env, argv []string) int {
	c := e.Image.Parse(argv, isCommand)
	e.Container = c
	if c.Foreign && !e.Image.DropIn {
		e.Errorf("Error: this image has only berth, and no %s: %s", c.Args[0], image.UseDropIn)
		return noCommand
	}
	newUser, err := e.Image.Prepare(c, func() string { return agentDataDir(e) })
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	var status int
	switch needsInit := e.Image.DropIn && os.Getpid() == 1 && c.Name() == "agent"; {
	case c.Foreign:
		status, err = image.Exec(c.Args[0], c.Args)
	case newUser, needsInit:
		// Only an exec gives the new user the file's capability for port 53.
		program := "/berth"
		if c.Consul {
			program = "/bin/consul" // names the process, for health checks with pidof
		}
		status, err = image.Exec(program, argv)
	default:
		return runAsUnit(e, invocation(append([]string{"berth"}, c.Args...)))
	}
	if err != nil {
		e.Errorf("Error: %v", err)
		return noCommand
	}
	return status
}

// isCommand reports whether word is the first word of a command.
func isCommand(word string) bool {
	return word == "help" || slices.ContainsFunc(specs(), func(s cli.Spec) bool {
		first, _, _ := strings.Cut(s.Name, " ")
		return first == word
	})
}

// configureInImage adds the directories and variables of the image, if any, to an agent's sources.
func configureInImage(e *cli.Env, sources *options.Sources) error {
	if e.Image == nil {
		return nil
	}
	return e.Image.Configure(e.Container, &sources.Sources, inspector(*sources))
}

// agentDataDir returns the data directory of the agent that the container's command starts. It is
// "" for other commands, and for a configuration with errors, which the agent reports itself.
func agentDataDir(e *cli.Env) string {
	if e.Container.Name() != "agent" {
		return ""
	}
	var agent agentCommand
	flags, sources := cli.NewFlagSet("agent", &agent), &agent.sources
	sources.Environ = e.Vars
	if flags.Parse(e.Container.Args[1:]) != nil || configureInImage(e, sources) != nil {
		return ""
	}
	settings, _ := inspector(*sources)(sources.Sources)
	return settings.DataDir
}

// inspector reads configurations for an agent that is started as base says.
func inspector(base options.Sources) image.Inspect {
	validate := func(sources config.Sources) (*options.Config, error) {
		s := base
		s.Sources = sources
		return s.Validate()
	}
	return func(sources config.Sources) (image.Settings, error) {
		cfg, err := validate(sources)
		if err != nil {
			return image.Settings{Dev: base.Dev}, err
		}
		defaults, err := validate(config.Sources{})
		if err != nil {
			return image.Settings{Dev: base.Dev}, err
		}
		reload, restart := defaults.Changed(cfg)
		set := slices.Concat(reload, restart)
		s := image.Settings{
			Dev:        base.Dev,
			BindSet:    slices.Contains(set, "bind_addr"),
			DNSPortSet: cfg.Ports.DNS != 0,
			Alone:      !cfg.Store.Server && len(cfg.Store.Join.LAN) == 0,
			Registrator: slices.ContainsFunc(set, func(key string) bool {
				return strings.HasPrefix(key, "registrator.")
			}),
		}
		if slices.Contains(set, "data_dir") { // else Validate has made one up
			s.DataDir = cfg.Node.DataDir
		}
		return s, nil
	}
}

// adviseOnPermissions follows an error with the remedy, if the image's user is its cause.
func adviseOnPermissions(e *cli.Env, err error) {
	// Configuration errors are text.
	if e.Image == nil || os.Getuid() == 0 || !strings.Contains(err.Error(), "permission denied") {
		return
	}
	remedy := ", or " + image.UseDropIn + ", which has the user of Consul's image and " +
		"takes over root-owned directories"
	if e.Image.DropIn {
		remedy = ", or set CONSUL_UID and CONSUL_GID to their owner and leave out `user:`"
	}
	e.Errorf("The agent runs as user %d in this container: give that user access to the files%s",
		os.Getuid(), remedy)
}

// checkEngineAccess refuses to replace registrator's image as a user who may not open the
// engine's socket. Waiting would not help, and the container would look as if it worked.
func checkEngineAccess(e *cli.Env, sources options.Sources) error {
	if e.Image == nil || !e.Container.Consul || os.Getuid() == 0 {
		return nil
	}
	cfg, err := options.LoadRegistrator(sources)
	if err != nil {
		return nil // the registrator reports it
	}
	engine, err := registrator.Clients(cfg.Registrator.Config)()
	if err != nil {
		return nil // as well
	}
	defer engine.Close()
	socket, isSocket := strings.CutPrefix(engine.DaemonHost(), "unix://")
	if !isSocket || unix.Access(socket, unix.W_OK) != unix.EACCES {
		return nil
	}
	remedy := "add the socket's group with `group_add`, or set `user: root`"
	if !e.Image.DropIn {
		remedy += ", or " + image.UseDropIn
	}
	return fmt.Errorf("user %d may not open %s: %s", os.Getuid(), socket, remedy)
}
