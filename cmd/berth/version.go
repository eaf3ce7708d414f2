package main

import (
	"cmp"
	"encoding/json"

	"berth/cmd/berth/internal/cli"
	build "berth/internal/version"
)

// version can be set with -ldflags "-X main.version=...", which an initializer would overwrite.
var version string

func init() { version = cmp.Or(version, build.Number()) }

var versionSpecs = []cli.Spec{{Name: "version", Synopsis: "Show the version", New: cli.Showing(cli.NoFlags, versionCommand)}}

// apiVersion is the version of Consul with the same API and command line.
const apiVersion = "1.21"

func versionCommand(e *cli.Env, _ []string) int {
	text, err := json.MarshalIndent(map[string]any{
		"Version": version, "HumanVersion": version, "Revision": build.Commit(), "Consul": apiVersion,
		"RPC": map[string]int{"Default": 2, "Min": 2, "Max": 3},
	}, "", "  ")
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	e.Result(json.RawMessage(text))
	e.Printf("berth v%s\nSpeaks the HTTP API of Consul %s", version, apiVersion)
	if commit := build.Commit(); commit != "" {
		e.Printf("Revision %s", commit)
	}
	return 0
}
