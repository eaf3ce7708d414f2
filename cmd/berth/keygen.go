package main

import "berth/store/gossip"

var keygenSpecs = []spec{{name: "keygen", synopsis: "Generate a gossip encryption key", make: func() action { return new(keygenCommand) }}}

type keygenCommand struct{}

func (c *keygenCommand) flags(*flagSet) {}

func (c *keygenCommand) run(e *env, _ []string) int {
	e.printf("%s", gossip.NewKey())
	return 0
}
