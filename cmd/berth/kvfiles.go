package main

import (
	"encoding/json"
	"net/url"
	"strings"

	"berth"
	"berth/internal/client"
	"berth/internal/text/textfile"
)

// exported is a key in the JSON of kv export and kv import.
type exported struct {
	Key   string `json:"key"`
	Flags uint64 `json:"flags"`
	Value []byte `json:"value"`
}

func kvExport(e *env, args []string) int {
	prefix, err := e.oneKey(args, true)
	if err != nil {
		return e.errorf("Error! %v", err)
	}
	q := url.Values{"recurse": {""}}
	var entries []berth.KVEntry
	if err := e.agent.Get(e.ctx, client.KeyPath(prefix), q, &entries); err != nil && !client.HasStatus(err, 404) {
		return e.errorf("Error querying agent: %v", err)
	}
	e.explainNoKeys(len(entries))
	out := make([]exported, 0, len(entries))
	for _, kv := range entries {
		if kv.Value == nil {
			kv.Value = []byte{} // null would not be read back by older tools
		}
		out = append(out, exported{kv.Key, kv.Flags, kv.Value})
	}
	text, err := json.MarshalIndent(out, "", "\t")
	if err != nil {
		return e.errorf("Error exporting keys: %v", err)
	}
	return e.show(json.RawMessage(text), string(text))
}

type kvImport struct {
	prefix string
}

func (c *kvImport) flags(f *flagSet) {
	f.http()
	f.datacenter("datacenter to write to; empty is the agent's own")
	f.StringVar(&c.prefix, "prefix", "", "prefix for every key")
}

func (c *kvImport) run(e *env, args []string) int {
	if len(args) > 1 {
		return e.errorf("Error! Too many arguments (expected 1, got %d)", len(args))
	}
	if len(args) == 0 {
		args = []string{"-"}
	}
	text, err := e.data(args[0])
	if err != nil {
		return e.errorf("Error! %v", err)
	}
	var entries []exported
	if err := textfile.DecodeJSON(text, &entries); err != nil {
		return e.errorf("Error! Cannot read the data: %v", err)
	}
	if c.prefix != "" {
		for i := range entries {
			entries[i].Key = strings.Trim(c.prefix, "/") + "/" + entries[i].Key // not tidied: a//b is another key than a/b
		}
	}
	if err := importKeys(e, entries); err != nil {
		return e.errorf("Error! %v", err)
	}
	return 0
}
