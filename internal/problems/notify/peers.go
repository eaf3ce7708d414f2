package notify

import (
	"context"
	"slices"
	"sync"
	"time"
)

// sync exchanges ledgers with the agents that would take over, and returns those that it reached.
func (n *Notifier) sync(ctx context.Context, peers []string) []string {
	own := n.Ledger()
	digest := own.Digest()
	reached := callAll(ctx, peers, func(ctx context.Context, peer string) error {
		if theirs, err := n.cluster.Digest(ctx, peer); err != nil || theirs == digest {
			return err
		}
		theirs, err := n.cluster.Exchange(ctx, peer, own)
		if err == nil {
			n.Merge(theirs)
		}
		return err
	})
	n.synced = time.Now()
	return reached
}

// record notes a delivered message, first at the peers: they need it if this agent dies now.
// It returns those that have it.
func (n *Notifier) record(ctx context.Context, peers []string, news Ledger) []string {
	defer n.Merge(news)
	return callAll(ctx, peers, func(ctx context.Context, peer string) error {
		return n.cluster.Tell(ctx, peer, news)
	})
}

// callAll calls the peers side by side, and returns those for which that worked in time.
func callAll(ctx context.Context, peers []string, call func(context.Context, string) error) []string {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	reached := make([]string, len(peers))
	var wg sync.WaitGroup
	for i, peer := range peers {
		wg.Go(func() {
			if call(ctx, peer) == nil {
				reached[i] = peer
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(reached, func(peer string) bool { return peer == "" })
}
