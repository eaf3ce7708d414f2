// Package aclcmd has the acl commands.
package aclcmd

import (
	"slices"

	"berth/cmd/berth/internal/cli"
)

// Commands returns the commands of this package. Each file declares its own.
func Commands() []cli.Spec {
	return slices.Concat(aclAgentSpecs, aclExplainSpecs, aclPolicySpecs, aclResetSpecs, aclRoleSpecs, aclSeenSpecs,
		aclTemplateSpecs, aclTokenSpecs)
}
