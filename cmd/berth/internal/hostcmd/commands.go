// Package hostcmd has the commands that set a host up or move it: address, host, init, join-token, recover, migrate and sidecar.
package hostcmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/thishost"
	"berth/internal/host/platform"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	specs := slices.Concat(hostSpecs, initSpecs, sidecarSpecs, unitSpecs)
	for i := range specs {
		specs[i].UsageStatus = cli.ExitWrongUsage
	}
	specs = slices.Concat(specs, addressSpecs, joinTokenSpecs, recoverSpecs, migrateSpecs)
	for i, s := range specs {
		if advice, listed := linuxOnly[s.Name]; listed && !platform.Linux {
			specs[i].Refusal = needsLinux(s.Name, advice)
		}
	}
	return specs
}

// linuxOnly has the commands that need Linux whatever their flags, and what to do on a Mac instead.
var linuxOnly = map[string]string{
	"init":           "on a Mac, run `berth agent -dev`, or join a cluster with " + joinTokenVar + " and `berth agent -data-dir ~/.berth`",
	"recover":        "run it on a server",
	"sidecar":        "on a Mac, run `berth agent -dev`",
	"host uninstall": "on a Mac, remove the files that you have added to " + platform.ResolverDir,
	"host status":    "on a Mac, `scutil --dns` lists the resolvers",
	"host doctor":    thishost.PrintAdvice,
	"host confirm":   thishost.PrintAdvice,
	"host standby":   thishost.PrintAdvice,
	"host reconcile": thishost.PrintAdvice,
	"host watch":     thishost.PrintAdvice,
	"host reload":    "run `berth reload`",
}

func needsLinux(command, advice string) string {
	return "`berth " + command + "` needs Linux: " + advice
}
