package roster

import (
	"context"
	"net/http"

	"berth/internal/join/hostcert"
	"berth/store/internal/credentials"
	"berth/store/internal/rpc"
)

// Later returns a server's roster if it is a later state of the one in force, and else nil. It changes nothing on either
// side, and needs a server's certificate.
func Later(ctx context.Context, client *rpc.Client, keeper *credentials.Keeper, addr string) *hostcert.Roster {
	t := keeper.Trust()
	q := rosterRequest{Identity: t.Self, ID: t.Roster.ID, Serial: t.Roster.Serial, NoWait: true}
	var out rosterResponse
	if client.CallJSON(ctx, http.MethodPost, addr, Path, q, &out, rosterNoWaitTimeout) != nil || out.Roster == nil || out.Roster.ID != q.ID {
		return nil
	}
	return out.Roster
}
