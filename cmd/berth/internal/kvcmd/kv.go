package kvcmd

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var kvSpecs = []cli.Spec{
	{Name: "kv get", Args: "[KEY_OR_PREFIX]", Synopsis: "Read keys", New: func() cli.Action { return new(kvGet) }},
	{
		Name: "kv put", Args: "KEY [DATA]", Synopsis: "Write a key",
		Literal: cli.NameAndValue,
		Help:    "DATA is the value itself, @FILE to read it from a file, or - to read it from standard input.",
		New:     func() cli.Action { return new(kvPut) },
	},
	{Name: "kv delete", Args: "KEY_OR_PREFIX", Synopsis: "Delete keys", New: func() cli.Action { return new(kvDelete) }},
	{Name: "kv export", Args: "[PREFIX]", Synopsis: "Export keys as JSON", New: cli.Showing((*cli.FlagSet).Server, kvExport)},
	{
		Name: "kv import", Args: "[DATA]", Synopsis: "Import keys from JSON",
		Help: "DATA is the JSON itself, @FILE to read it from a file, or - (the default) for standard input.",
		New:  func() cli.Action { return new(kvImport) },
	},
}

// oneKey returns the only argument, without a leading slash.
func oneKey(e *cli.Env, args []string, optional bool) (string, error) {
	switch {
	case len(args) == 0 && optional:
		return "", nil
	case len(args) == 0:
		return "", fmt.Errorf("Missing KEY argument")
	case len(args) > 1:
		return "", fmt.Errorf("Too many arguments (expected 1, got %d)", len(args))
	}
	return trimKey(e, args[0]), nil
}

func trimKey(e *cli.Env, key string) string {
	if rest, ok := strings.CutPrefix(key, "/"); ok {
		_, _ = fmt.Fprintf(e.Stderr, "Warning: the leading / of %q is removed: keys start without one\n", key)
		return rest
	}
	return key
}

type kvGet struct {
	base64    bool
	detailed  bool
	keys      bool
	recurse   bool
	separator string
}

func (c *kvGet) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.BoolVar(&c.base64, "base64", false, "print values as base64")
	f.BoolVar(&c.detailed, "detailed", false, "print all details of the key")
	f.BoolVar(&c.keys, "keys", false, "print the names of keys with this prefix")
	f.BoolVar(&c.recurse, "recurse", false, "print all keys with this prefix")
	f.StringVar(&c.separator, "separator", "/", "with -keys: list names up to this separator")
}

func (c *kvGet) Run(e *cli.Env, args []string) int {
	key, err := oneKey(e, args, c.keys || c.recurse)
	if err != nil {
		return e.Errorf("Error! %v", err)
	}
	if key == "" && !c.keys && !c.recurse {
		return e.Errorf("Error! Missing KEY argument")
	}
	if c.keys {
		return c.names(e, key)
	}
	read := e.Agent.KV().Get
	if c.recurse {
		read = e.Agent.KV().List
	}
	entries, err := read(e.Ctx, key)
	switch {
	case client.HasStatus(err, 404) && c.recurse:
		e.Result(entries)
		explainNoKeys(e, 0)
		return 0
	case client.HasStatus(err, 404):
		return e.Errorf("Error! No key exists at: %s", key)
	case err != nil:
		return e.Errorf("Error querying agent: %v", err)
	}
	e.Result(entries)
	if !c.recurse && len(entries) == 1 {
		e.Result(entries[0])
	}
	for i, kv := range entries {
		c.print(e, kv, i)
	}
	return 0
}

func (c *kvGet) names(e *cli.Env, prefix string) int {
	names, err := e.Agent.KV().Keys(e.Ctx, prefix, c.separator)
	if err != nil && !client.HasStatus(err, 404) {
		return e.Errorf("Error querying agent: %v", err)
	}
	e.Result(names)
	explainNoKeys(e, len(names))
	for _, n := range names {
		e.Text(plain.Line(n))
	}
	return 0
}

func (c *kvGet) print(e *cli.Env, kv berth.KVEntry, i int) {
	value := string(kv.Value)
	if c.base64 {
		value = base64.StdEncoding.EncodeToString(kv.Value)
	}
	switch {
	case c.detailed:
		if i > 0 {
			e.Printf("")
		}
		cli.WriteTable(e.Stdout, [][]string{
			{"CreateIndex", fmt.Sprint(kv.CreateIndex)}, {"Flags", fmt.Sprint(kv.Flags)}, {"Key", kv.Key},
			{"LockIndex", fmt.Sprint(kv.LockIndex)}, {"ModifyIndex", fmt.Sprint(kv.ModifyIndex)},
			{"Session", cmp.Or(kv.Session, "-")},
		})
		e.Text(fmt.Sprintf("%-13s%s", "Value", value))
	case c.recurse:
		e.Text(plain.Line(kv.Key) + ":" + value)
	default:
		e.Raw([]byte(value))
	}
}

type kvPut struct {
	cas, b64         bool
	modifyIndex      uint64
	flagBits         uint64
	session          string
	acquire, release bool
}

func (c *kvPut) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter to write to; empty is the agent's own")
	f.BoolVar(&c.cas, "cas", false, "write only if the key still has this -modify-index")
	f.Uint64Var(&c.modifyIndex, "modify-index", 0, "with -cas: the key's ModifyIndex; 0 is a key that does not exist")
	f.Uint64Var(&c.flagBits, "flags", 0, "integer stored with the key")
	f.BoolVar(&c.b64, "base64", false, "DATA is base64")
	f.StringVar(&c.session, "session", "", "session that holds or acquires the lock")
	f.BoolVar(&c.acquire, "acquire", false, "acquire the lock")
	f.BoolVar(&c.release, "release", false, "release the lock")
}

func (c *kvPut) Run(e *cli.Env, args []string) int {
	if len(args) < 1 || len(args) > 2 {
		return e.Errorf("Error! kv put needs KEY and at most one DATA argument, got %d arguments", len(args))
	}
	key := trimKey(e, args[0])
	if key == "" {
		return e.Errorf("Error! Missing KEY argument")
	}
	if (c.acquire || c.release) && c.session == "" {
		return e.Errorf("Error! Missing -session (required with -acquire and -release)")
	}
	if c.acquire && c.release {
		return e.Errorf("Error! -acquire and -release exclude each other")
	}
	data, err := e.ReadArgument(cmp.Or(args[1:]...))
	if err == nil && c.b64 {
		data, err = base64.StdEncoding.DecodeString(strings.TrimSpace(string(data)))
	}
	if err != nil {
		return e.Errorf("Error! %v", err)
	}
	return c.write(e, key, data)
}

func (c *kvPut) write(e *cli.Env, key string, data []byte) int {
	o := client.PutOptions{Flags: c.flagBits}
	done, failed := "Success! Data written to: "+key, "Error! Could not write to: "+key
	switch {
	case c.cas:
		o.CAS = &c.modifyIndex
		failed = "Error! Did not write to " + key + ": CAS failed"
		if c.modifyIndex == 0 {
			failed = "Error! Did not write to " + key + ": CAS performed with index=0 and key already exists."
		}
	case c.acquire:
		o.Acquire = c.session
		done, failed = "Success! Lock acquired on: "+key, "Error! Did not acquire lock"
	case c.release:
		o.Release = c.session
		done, failed = "Success! Lock released on: "+key, "Error! Did not release lock"
	}
	ok, err := e.Agent.KV().Put(e.Ctx, key, data, o)
	if err != nil {
		return e.Errorf("Error! Failed writing data: %v", err)
	}
	if !ok {
		return e.Errorf("%s", failed)
	}
	e.Printf("%s", done)
	return 0
}

type kvDelete struct {
	cas, recurse bool
	modifyIndex  uint64
}

func (c *kvDelete) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter to delete from; empty is the agent's own")
	f.BoolVar(&c.cas, "cas", false, "delete only if the key still has this -modify-index")
	f.Uint64Var(&c.modifyIndex, "modify-index", 0, "with -cas: the key's ModifyIndex")
	f.BoolVar(&c.recurse, "recurse", false, "delete all keys with this prefix")
}

func (c *kvDelete) Run(e *cli.Env, args []string) int {
	key, err := oneKey(e, args, false)
	switch {
	case err != nil:
		return e.Errorf("Error! %v", err)
	case key == "" && !c.recurse:
		return e.Errorf("Error! Missing KEY argument")
	case c.cas && c.recurse:
		return e.Errorf("Error! Cannot specify both -cas and -recurse!")
	case c.cas && c.modifyIndex == 0:
		return e.Errorf("Error! Cannot use -cas without also specifying -modify-index")
	case !c.cas && c.modifyIndex != 0:
		return e.Errorf("Error! Cannot specify -modify-index without -cas")
	}
	done := "Success! Deleted key: " + key
	if c.recurse {
		done = "Success! Deleted keys with prefix: " + key
	}
	o := client.DeleteOptions{Recurse: c.recurse}
	if c.cas {
		o.CAS = &c.modifyIndex
	}
	ok, err := e.Agent.KV().Delete(e.Ctx, key, o)
	if err != nil {
		return e.Errorf("Error! Did not delete key %s: %v", key, err)
	}
	if !ok {
		return e.Errorf("Error! Did not delete key %s: CAS failed", key)
	}
	e.Printf("%s", done)
	return 0
}

// explainNoKeys is for the commands that are silent about an empty list, unless ACLs may have emptied it.
func explainNoKeys(e *cli.Env, found int) {
	if found == 0 && e.Agent.Hidden.Load() {
		e.Nothing("No keys.")
	}
}
