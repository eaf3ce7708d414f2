// Package diagcmd has the commands that show how an agent and its cluster are doing.
package diagcmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	return slices.Concat(debugSpecs, doctorSpecs, healthSpecs, infoSpecs, monitorSpecs, notifySpecs, statusSpecs, uiSpecs)
}
