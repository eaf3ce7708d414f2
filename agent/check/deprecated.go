package check

import (
	"context"
	"fmt"
	"net/http"
)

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

// stayOnHost is the redirect policy of CheckDefinition.StayOnHost. Another port may be another
// service, so only safe methods follow a redirect there.
func stayOnHost(req *http.Request, via []*http.Request) error {
	const maxRedirects = 10 // as net/http's default policy
	first := via[0].URL
	safe := req.Method == http.MethodGet || req.Method == http.MethodHead
	switch {
	case len(via) >= maxRedirects:
		return fmt.Errorf("stopped after %d redirects", maxRedirects)
	case req.URL.Hostname() != first.Hostname(), req.URL.Port() != first.Port() && !safe:
		return fmt.Errorf("redirect to %s is not followed: it is not the checked host", req.URL.Host)
	}
	return nil
}
