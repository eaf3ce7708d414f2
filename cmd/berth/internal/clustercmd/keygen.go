package clustercmd

import (
	"berth/cmd/berth/internal/cli"
	"berth/store/gossip"
)

var keygenSpecs = []cli.Spec{{Name: "keygen", Synopsis: "Generate a gossip encryption key", New: cli.Simple(cli.NoFlags, keygenCommand)}}

func keygenCommand(e *cli.Env, _ []string) int {
	e.Printf("%s", gossip.NewKey())
	return 0
}
