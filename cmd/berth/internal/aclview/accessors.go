package aclview

import (
	"berth"
	"berth/cmd/berth/internal/cli"
)

// TokenDescriptions returns what tokens are for, by AccessorID. It is empty when the request may not read tokens.
func TokenDescriptions(e *cli.Env) map[string]string {
	tokens, _ := e.Agent.ACL().Tokens().List(e.Ctx) // the report is useful without them
	byID := map[string]string{}
	for _, t := range tokens {
		byID[t.AccessorID] = t.Description
	}
	return byID
}

// ShortAccessor returns what -accessor-id accepts, in few characters.
func ShortAccessor(accessor string) string {
	switch {
	case accessor == berth.ACLAnonymousID:
		return "anonymous"
	case len(accessor) == len(berth.ACLAnonymousID):
		return accessor[:8]
	}
	return accessor
}
