// Package explaincmd has the commands that find out where a name leads: explain, wait and resolve.
package explaincmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	return slices.Concat(explainSpecs, resolveSpecs, waitSpecs)
}
