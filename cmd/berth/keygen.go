package main

import "berth/store/gossip"

var keygenSpecs = []spec{{name: "keygen", synopsis: "Generate a gossip encryption key", make: simple(noFlags, keygenCommand)}}

func keygenCommand(e *env, _ []string) int {
	e.printf("%s", gossip.NewKey())
	return 0
}
