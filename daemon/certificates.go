package daemon

import (
	"context"

	"berth"
	"berth/daemon/internal/agenttoken"
	"berth/internal/acl"
	"berth/store"
)

// certificates adds the one token that the store does not know.
type certificates struct {
	store.Certificates
	agent *daemon
}

func (c certificates) RightsOfHash(ctx context.Context, hash string) (*acl.Rights, error) {
	d := c.agent
	if own := d.tokens.Get(agenttoken.Recovery); own != "" && acl.Hash(own) == hash && d.store.ACLMode() != berth.ACLOff {
		return acl.ForRecovery(d.cfg.Node.Name), nil
	}
	return c.Certificates.RightsOfHash(ctx, hash)
}
