// Package hostcmd has the commands that set a host up or move it: host, init, join-token, recover, migrate and sidecar.
package hostcmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	return slices.Concat(hostSpecs, initSpecs, joinTokenSpecs, recoverSpecs, sidecarSpecs, migrateSpecs, unitSpecs)
}
