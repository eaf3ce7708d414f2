package operatorapi

import (
	"context"
	"net/http"

	"berth"
	"berth/httpapi/internal/web"
)

// Verifier is a Store that can compare the states of its servers.
type Verifier interface {
	RaftVerify(context.Context) (berth.Verification, error)
}

// RaftVerify answers POST /v1/operator/raft/verify.
func (h *Handlers) RaftVerify(c *web.Call) (any, error) {
	store := h.cfg.Verifier
	if store == nil {
		return nil, &berth.InvalidError{Status: http.StatusNotFound, Text: "this store has no servers to compare"}
	}
	return store.RaftVerify(c.Ctx)
}
