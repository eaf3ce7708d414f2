package kvcmd

import (
	"encoding/json"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/text/textfile"
)

type exported = apitypes.ExportedKey

func kvExport(e *cli.Env, args []string) int {
	prefix, err := oneKey(e, args, true)
	if err != nil {
		return e.Errorf("Error! %v", err)
	}
	entries, err := e.Agent.KV().List(e.Ctx, prefix)
	if err != nil && !client.HasStatus(err, 404) {
		return e.Errorf("Error querying agent: %v", err)
	}
	explainNoKeys(e, len(entries))
	text, err := json.MarshalIndent(apitypes.ExportKeys(entries), "", "\t")
	if err != nil {
		return e.Errorf("Error exporting keys: %v", err)
	}
	return e.Show(json.RawMessage(text), string(text))
}

type kvImport struct {
	prefix string
}

func (c *kvImport) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter to write to; empty is the agent's own")
	f.StringVar(&c.prefix, "prefix", "", "prefix for every key")
}

func (c *kvImport) Run(e *cli.Env, args []string) int {
	if len(args) > 1 {
		return e.Errorf("Error! Too many arguments (expected 1, got %d)", len(args))
	}
	if len(args) == 0 {
		args = []string{"-"}
	}
	text, err := e.ReadArgument(args[0])
	if err != nil {
		return e.Errorf("Error! %v", err)
	}
	var entries []exported
	if err := textfile.DecodeJSON(text, &entries); err != nil {
		return e.Errorf("Error! Cannot read the data: %v", err)
	}
	if c.prefix != "" {
		for i := range entries {
			entries[i].Key = strings.Trim(c.prefix, "/") + "/" + entries[i].Key // not tidied: a//b is another key than a/b
		}
	}
	if err := importKeys(e, entries); err != nil {
		return e.Errorf("Error! %v", err)
	}
	return 0
}
