// Package servicecmd has the commands that list, register and drain services.
package servicecmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	return slices.Concat(catalogSpecs, domainSpecs, drainSpecs, failoverSpecs, historySpecs, instancesSpecs, lookupsSpecs,
		maintSpecs, serviceSpecs)
}
