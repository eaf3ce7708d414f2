package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/text/plain"
)

var validateSpecs = []spec{{
	name: "validate", args: "FILE_OR_FOLDER...", synopsis: "Check configuration files",
	help: "Reads the files as the agent does and reports all errors in them. Required options may be missing when\n" +
		"they are usually flags. -dnsmasq-conf checks dnsmasq's files, alone or with the others.",
	flagsAfterDashes: true,
	make:             func() action { return new(validateCommand) },
}}

type validateCommand struct {
	quiet   bool
	sources options.Sources
}

func (c *validateCommand) flags(f *flagSet) {
	f.BoolVar(&c.quiet, "quiet", false, "print nothing if the configuration is valid")
	c.sources.FormatFlag(f.FlagSet)
	c.sources.DnsmasqFlag(f.FlagSet)
}

func (c *validateCommand) run(e *env, args []string) int {
	if len(args) == 0 && !e.flags.given("dnsmasq-conf") {
		return e.errorf("Error: name at least one configuration file or folder")
	}
	c.sources.Files = args
	cfg, err := c.sources.Validate()
	if err == nil {
		err = cfg.CheckDefinitions(true)
	}
	if err == nil {
		err = checkCertifiedRole(cfg)
	}
	if err != nil {
		e.printProblems(err)
		if i := slices.IndexFunc(args, isDnsmasqPath); i >= 0 {
			e.errorf("If that is dnsmasq's file, run: berth validate -dnsmasq-conf %s", plain.Shell(args[i]))
		}
		return 1
	}
	for _, w := range cfg.Warnings {
		fmt.Fprintln(e.stderr, "Warning:", w)
	}
	if err := cfg.CheckDefinitions(false); err != nil { // only a warning, because a flag may enable scripts
		fmt.Fprintln(e.stderr, "Warning:", err)
	}
	if !c.quiet {
		e.printf("Configuration is valid!")
	}
	return 0
}

// checkCertifiedRole refuses, as the agent does, a server with a client's certificate, if this user can read that.
func checkCertifiedRole(cfg *options.Config) error {
	// Not hostcert.Load: a check must not repair the agent's files.
	text, _ := os.ReadFile(datadir.Credentials.In(cfg.Node.DataDir).Path)
	var c hostcert.Credentials
	if !cfg.Store.Server || json.Unmarshal(text, &c) != nil {
		return nil
	}
	if t, err := hostcert.NewTrust(c); err == nil && !t.Self.Server {
		return hostcert.ErrNotAServer
	}
	return nil
}

func isDnsmasqPath(path string) bool { return filepath.Base(path) == "dnsmasq.conf" }
