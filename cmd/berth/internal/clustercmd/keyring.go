package clustercmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/join/hostcert"
	"berth/store/gossip"
)

var keyringSpecs = []cli.Spec{{
	Name: "keyring", Synopsis: "Show and change the gossip keys of the cluster",
	Help: "Give exactly one of -rotate, -install, -use, -remove, -list and -list-primary. -rotate changes the key.\n" +
		"In a cluster without host certificates, install the new one, use it, and remove the old one.",
	New: func() cli.Action { return new(keyringCommand) },
}}

type keyringCommand struct {
	install, use, remove string
	list, primary, local bool
	rotate               bool
	relay                int
}

func (c *keyringCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.BoolVar(&c.rotate, "rotate", false, "replace all keys with a new one, in all datacenters")
	f.StringVar(&c.install, "install", "", "key to add to the members' keyrings")
	f.StringVar(&c.use, "use", "", "installed key to encrypt with from now on")
	f.StringVar(&c.remove, "remove", "", "key to remove; not the one in use")
	f.BoolVar(&c.list, "list", false, "list all keys")
	f.BoolVar(&c.primary, "list-primary", false, "list the keys in use")
	f.BoolVar(&c.local, "local-only", false, "with -list: only this datacenter")
	f.IntVar(&c.relay, "relay-factor", 0, "0 to 5: members that relay each response")
}

func (c *keyringCommand) Run(e *cli.Env, _ []string) int {
	change, key, verb, err := c.operation()
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	keyring := e.Agent.Keyring(client.KeyringOptions{RelayFactor: c.relay, LocalOnly: c.local})
	e.Printf("==> %s...", verb)
	if c.rotate {
		done, err := keyring.Rotate(e.Ctx)
		if err != nil {
			return e.Errorf("error: %v", err)
		}
		e.Result(done)
		e.Printf("The cluster has a new key. Hosts that are off fetch it when they return.")
		if done.NewAuthority {
			e.Printf("Take %s.", hostcert.NewBackup)
		}
		return 0
	}
	if change != nil {
		if err := change(keyring, e.Ctx, key); err != nil {
			return e.Errorf("error: %v", err)
		}
		return 0
	}
	responses, err := keyring.List(e.Ctx)
	if err != nil {
		return e.Errorf("error: %v", err)
	}
	e.Result(responses)
	keyrings(e, responses, c.primary)
	return 0
}

// keyChange is a call that installs, uses or removes a key.
type keyChange func(k client.Keyring, ctx context.Context, key string) error

// operation returns what to do, from the flags. change is nil for a rotation and for a list.
func (c *keyringCommand) operation() (change keyChange, key, verb string, err error) {
	chosen := 0
	for _, x := range []struct {
		on        bool
		change    keyChange
		key, verb string
	}{
		{c.rotate, nil, "", "Rotating the gossip encryption key"},
		{c.install != "", client.Keyring.Install, c.install, "Installing new gossip encryption key"},
		{c.use != "", client.Keyring.Use, c.use, "Changing primary gossip encryption key"},
		{c.remove != "", client.Keyring.Remove, c.remove, "Removing gossip encryption key"},
		{c.list, nil, "", "Gathering installed encryption keys"},
		{c.primary, nil, "", "Gathering installed primary encryption keys"},
	} {
		if x.on {
			chosen++
			change, key, verb = x.change, x.key, x.verb
		}
	}
	switch {
	case chosen != 1:
		err = fmt.Errorf("give exactly one of -rotate, -install, -use, -remove, -list and -list-primary")
	case c.relay < 0 || c.relay > 5:
		err = fmt.Errorf("-relay-factor %d is not within 0 to 5", c.relay)
	case c.local && !c.list && !c.primary:
		err = fmt.Errorf("-local-only is for -list and -list-primary")
	case key != "":
		_, err = gossip.DecodeKey(key)
	}
	return change, key, verb, err
}

func keyrings(e *cli.Env, responses []berth.KeyringResponse, primary bool) {
	hidden := false
	for _, r := range responses {
		pool := r.Datacenter + " (LAN)"
		if r.WAN {
			pool = "WAN"
		}
		e.Printf("\n%s:", pool)
		for _, node := range slices.Sorted(maps.Keys(r.Messages)) {
			e.Printf("  ===> %s: %s", node, r.Messages[node])
		}
		keys := r.Keys
		if primary {
			keys = r.PrimaryKeys
		}
		for _, k := range slices.Sorted(maps.Keys(keys)) {
			e.Printf("  %s [%d/%d]", k, keys[k], r.NumNodes)
			hidden = hidden || strings.HasPrefix(k, berth.FingerprintPrefix)
		}
	}
	if hidden {
		e.Printf("\nThe agent shows keys only to clients that may write: see http_config.allow_write_http_from, and the right keyring:write.")
	}
}
