// Package clustercmd has the commands for a cluster's members, servers, keys and snapshots.
package clustercmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	return slices.Concat(autopilotSpecs, clusterSpecs, keygenSpecs, keyringSpecs, memberSpecs, operatorSpecs,
		rttSpecs, snapshotSpecs)
}
