// Package kvcmd has the commands for keys and what builds on them: kv, lock, event, exec and watch.
package kvcmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	return slices.Concat(eventSpecs, execSpecs, kvSpecs, lockSpecs, watchSpecs)
}
