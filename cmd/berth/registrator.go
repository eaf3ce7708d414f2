package main

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/daemon"
	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/host/sdnotify"
)

var registratorSpecs = []cli.Spec{{
	Name: "registrator", Args: "[consul://HOST:PORT]", Synopsis: "Register this host's containers at an agent, as registrator does",
	FlagsAfterDashes: true,
	Help: "Accepts registrator's command line, with options before or after the address, and has its defaults. The\n" +
		"address names a berth or a Consul agent: consul://, consul-tls:// or consul-unix://. The token is that of\n" +
		"CONSUL_HTTP_TOKEN. Without an address, this command runs a whole agent with a catalog of its own.",
	New: func() cli.Action { return new(registratorCommand) },

	UsageStatus: cli.ExitWrongUsage,
}}

type registratorCommand struct {
	sources options.Sources
	version bool
}

func (c *registratorCommand) Flags(f *cli.FlagSet) {
	options.RegistratorFlags(f.FlagSet, &c.sources)
	f.BoolVar(&c.version, "version", false, "print the version and end")
}

func (c *registratorCommand) Run(e *cli.Env, args []string) int {
	address := ""
	for _, arg := range args {
		if address != "" {
			return e.WrongUsage("Error: unexpected argument %q: there is one address already, %s", arg, address)
		}
		address = arg
	}
	switch {
	case c.version:
		return versionCommand(e, nil)
	case address == "":
		status := startAgent(e, c.sources)
		if status == exitInvalid && !c.sources.Dev {
			e.Errorf("To register containers at an agent that runs already, name its address, such as consul://localhost:8500")
		}
		return status
	}
	target, err := registryAddress(address)
	if err == nil && c.sources.Dev {
		err = fmt.Errorf("-dev runs an agent, and %s names one that runs already: leave one of them out", address)
	}
	api := e.NewClient(new(client.Flags), func(names ...string) string {
		if target != "" && slices.Contains(names, "CONSUL_HTTP_ADDR") {
			return target
		}
		return e.Getenv(names...)
	})
	if err == nil {
		err = api.Err()
	}
	if err != nil {
		return e.WrongUsage("Error: %v", err)
	}
	c.sources.Environ, c.sources.Version = e.Vars, version
	if err := checkEngineAccess(e, c.sources); err != nil {
		return e.Errorf("Error: %v", err)
	}
	return ended(e, daemon.RunRegistrator(sdnotify.Claim(e.Ctx), c.sources, api, e.Stdout))
}

// registryAddress turns the address of registrator's command line into one for package client; "" is the usual one.
func registryAddress(address string) (string, error) {
	if address == "consul:" { // registrator's short form of the usual address
		return "", nil
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "" || !strings.Contains(address, "://") {
		return "", fmt.Errorf("%q is not an address such as consul://localhost:8500", address)
	}
	if _, err := url.Parse("http://" + u.Host); err != nil { // is stricter
		return "", err
	}
	switch {
	case u.Scheme == "consul" && u.Host == "":
		return "", nil
	case u.Scheme == "consul":
		return "http://" + u.Host, nil
	case u.Scheme == "consul-tls" && u.Host != "":
		return "https://" + u.Host, nil
	case u.Scheme == "consul-unix" && u.Host+u.Path != "":
		return "unix://" + u.Host + u.Path, nil
	case strings.HasPrefix(u.Scheme, "consul-"):
		return "", fmt.Errorf("%q names no agent: use consul-tls://HOST:PORT or consul-unix:///PATH", address)
	}
	return "", fmt.Errorf("registry %q cannot be used: only consul://, consul-tls:// and consul-unix:// addresses are accepted", u.Scheme)
}
