package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"berth/cmd/berth/internal/cli"
	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/text/plain"
)

var validateSpecs = []cli.Spec{{
	Name: "validate", Args: "FILE_OR_FOLDER...", Synopsis: "Check configuration files",
	Help: "Reads the files as the agent does and reports all errors in them. Required options may be missing when\n" +
		"they are usually flags. -dnsmasq-conf checks dnsmasq's files, alone or with the others.",
	FlagsAfterDashes: true,
	New:              func() cli.Action { return new(validateCommand) },
}}

type validateCommand struct {
	quiet   bool
	sources options.Sources
}

func (c *validateCommand) Flags(f *cli.FlagSet) {
	f.BoolVar(&c.quiet, "quiet", false, "print nothing if the configuration is valid")
	c.sources.FormatFlag(f.FlagSet)
	c.sources.DnsmasqFlag(f.FlagSet)
}

func (c *validateCommand) Run(e *cli.Env, args []string) int {
	if len(args) == 0 && !e.Flags.Given("dnsmasq-conf") {
		return e.Errorf("Error: name at least one configuration file or folder")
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
		cli.PrintConfigErrors(e, err)
		if i := slices.IndexFunc(args, isDnsmasqPath); i >= 0 {
			e.Errorf("If that is dnsmasq's file, run: berth validate -dnsmasq-conf %s", plain.Shell(args[i]))
		}
		return 1
	}
	for _, w := range cfg.Warnings {
		fmt.Fprintln(e.Stderr, "Warning:", w)
	}
	if err := cfg.CheckDefinitions(false); err != nil { // only a warning, because a flag may enable scripts
		fmt.Fprintln(e.Stderr, "Warning:", err)
	}
	if !c.quiet {
		e.Printf("Configuration is valid!")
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
