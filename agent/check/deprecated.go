package check

import "context"

// FollowAlias reports the state of a target on another node, now and at each change, until ctx
// ends.
//
// Deprecated: run the Runner that [Runners.New] returns for an alias check.
func FollowAlias(ctx context.Context, nodes Nodes, node, service string, report func(Result)) {
	runner := &aliasRunner{nodes: nodes, node: node, service: service}
	for {
		result := runner.Run(ctx)
		if ctx.Err() != nil {
			return
		}
		report(result)
	}
}
