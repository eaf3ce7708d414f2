package roster

import (
	"context"
	"net/http"

	"berth/internal/join/hostcert"
	"berth/store/internal/membership"
)

// Later returns a server's roster if it is a later state of the one in force, and else nil. It changes nothing on either
// side, and needs a server's certificate.
func Later(ctx context.Context, c *membership.Cluster, addr string) *hostcert.Roster {
	t := c.Credentials.Trust()
	q := rosterRequest{Identity: t.Self, ID: t.Roster.ID, Serial: t.Roster.Serial, NoWait: true}
	var out rosterResponse
	if c.CallJSON(ctx, http.MethodPost, addr, Path, q, &out, rosterNoWaitTimeout) != nil || out.Roster == nil || out.Roster.ID != q.ID {
		return nil
	}
	return out.Roster
}
