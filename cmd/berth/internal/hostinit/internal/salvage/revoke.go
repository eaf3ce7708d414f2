package salvage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/join/recovery"
)

const revokeLimit = time.Minute // for all tokens; the next run goes on with the rest

var errStillValid = errors.New("tokens that only this server's side has revoked are valid again")

// revoke deletes saved.Revoked in the cluster. Afterwards saved has and counts only the tokens that are still valid.
func (e Exporter) revoke(ctx context.Context, saved *recovery.Salvage) error {
	ctx, cancel := context.WithTimeout(ctx, revokeLimit)
	defer cancel()
	tokens := e.Agent.CLI.ACL().Tokens()
	valid, failed := tokens.List(ctx)
	if failed != nil {
		return fmt.Errorf("%w: %w", errStillValid, failed)
	}
	saved.Revoked = slices.DeleteFunc(saved.Revoked, func(t recovery.Row) bool {
		// A token that the cluster has created again under this accessor has another index, and stays.
		if slices.ContainsFunc(valid, func(v apitypes.ACLToken) bool { return v.AccessorID == t.Key && v.CreateIndex == t.Created }) {
			if err := tokens.Delete(ctx, t.Key); err != nil && !client.HasStatus(err, http.StatusNotFound) {
				failed = fmt.Errorf("%w: %w", errStillValid, err)
				return false
			}
			e.Say("The token %q (%s) stays revoked: it is now deleted in this cluster too.", t.Name, t.Key)
		}
		saved.Writes = saved.Writes.With(t.Kind, -1)
		return true
	})
	saved.Writes = slices.DeleteFunc(saved.Writes, func(c recovery.Count) bool { return c.N == 0 })
	return failed
}
