package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"berth"
	"berth/internal/problems"
)

// SendTest delivers a made-up critical problem once, and returns the receiver's response. It bypasses the ledger, the
// delay and the choice of a sender, so that every agent with a receiver can be tested.
func (n *Notifier) SendTest(ctx context.Context, datacenter string) (string, error) {
	c, now := n.config.Load(), time.Now().UTC()
	if !c.Enabled() {
		text := n.node + " has no receiver: set notify.webhook or notify.command as `berth help notify test` shows, and run `berth reload`"
		others := slices.DeleteFunc(candidates(n.cluster.Members()), func(node string) bool { return node == n.node })
		if len(others) > 0 {
			text += "; or run the test on " + problems.Names(others)
		}
		return "", berth.Invalid(text)
	}
	return exchange(ctx, c, &Event{Event: Opened, Time: now, Problem: problems.Problem{
		ID:   fmt.Sprintf("test-%x", now.UnixNano()), // receivers drop an ID that they have seen
		Kind: "test", Severity: problems.Critical, Datacenter: datacenter, Node: n.node, Since: now,
		What:   "Test notification from " + n.node,
		Why:    "somebody has run `berth notify test`",
		Remedy: "Nothing is wrong, and no further notification follows.",
	}})
}
