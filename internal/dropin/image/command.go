package image

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Command is the command line of a container, understood.
type Command struct {
	// Args are berth's arguments without the program's name; if Foreign, a whole command line.
	Args []string
	// Foreign says that Args names another program, such as sh.
	Foreign bool
	// Consul says that the command was written for Consul's or registrator's image.
	Consul bool
	// Direct says that the command names the program, as "consul agent" does. Consul's entrypoint
	// adds no flags to such a command.
	Direct bool
	// Unprivileged says that Consul's entrypoint would run the command as the user consul.
	Unprivileged bool
	// FlagsOnly says that the command is an agent's flags, as in the images progrium/consul and
	// gliderlabs/consul-server.
	FlagsOnly bool
}

const entrypoint = "docker-entrypoint.sh"

// viaScript precedes the script's path when berth is the interpreter of a "#!" line.
// packaging/image/layout.sh writes such scripts.
const viaScript = "-script"

// registryURI matches registrator's argument, also for the registries that berth refuses.
var registryURI = regexp.MustCompile(`^(consul|consul-\w+|consulkv[\w-]*|etcd|skydns2|zookeeper):(//|$)`)

// registratorFlags are gliderlabs/registrator's. The agent has none of them.
var registratorFlags = []string{
	"cleanup", "deregister", "explicit", "internal", "ip", "resync", "retry-attempts", "tags",
	"ttl", "ttl-refresh", "useIpFromLabel",
}

// programFlags come before a command, or instead of one.
var programFlags = []string{
	"h", "help", "v", "version", "autocomplete-install", "autocomplete-uninstall",
}

// Parse reads a command line that begins with the program's name. isCommand reports whether berth
// has a command of that name.
func (m *Image) Parse(argv []string, isCommand func(string) bool) Command {
	if len(argv) > 2 && argv[1] == viaScript {
		argv = argv[2:]
	}
	args := argv[1:]
	switch filepath.Base(argv[0]) {
	case "registrator":
		return Command{Args: prepend("registrator", args), Consul: true}
	case "consul":
		return Command{Args: args, Consul: true, Direct: true}
	case entrypoint:
		c := m.parseArgs(args, isCommand)
		if len(args) == 0 || args[0] == "consul" || !namesProgram(args[0]) {
			c.Consul = true
			c.Unprivileged = !c.Foreign && c.Name() != "registrator"
		}
		return c
	case "sh", "curl", "wget": // scripts of the default target, which has none of these
		if !m.DropIn {
			return Command{Args: argv, Foreign: true}
		}
	}
	return m.parseArgs(args, isCommand)
}

// parseArgs reads what follows an entrypoint.
func (m *Image) parseArgs(args []string, isCommand func(string) bool) Command {
	if len(args) == 0 {
		return Command{}
	}
	first := args[0]
	switch {
	case isCommand(first), slices.Contains(programFlags, flagName(first)):
		return Command{Args: args}
	case namesProgram(first) && !m.replaced(first):
		return m.Parse(args, isCommand)
	case registryURI.MatchString(first), flagName(first) != "" && isRegistrator(args):
		return Command{Args: prepend("registrator", args), Consul: true}
	case flagName(first) != "":
		return Command{Args: prepend("agent", args), Consul: true, FlagsOnly: true}
	}
	return Command{Args: args, Foreign: m.isForeign(first)}
}

// Name returns the first word of berth's command, or "".
func (c Command) Name() string {
	if c.Foreign || len(c.Args) == 0 {
		return ""
	}
	return c.Args[0]
}

func namesProgram(word string) bool {
	names := []string{"berth", "consul", "registrator", entrypoint}
	return slices.Contains(names, filepath.Base(word))
}

func isRegistrator(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		return registryURI.MatchString(arg) || slices.Contains(registratorFlags, flagName(arg))
	})
}

// flagName returns the name in -name, --name or -name=value, and "" for any other word.
func flagName(arg string) string {
	if !strings.HasPrefix(arg, "-") {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
	return name
}

func prepend(word string, args []string) []string { return append([]string{word}, args...) }
