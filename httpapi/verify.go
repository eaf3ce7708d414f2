package httpapi

import (
	"context"
	"net/http"

	"berth"
)

// stateVerifier is a Store that can compare the states of its servers.
type stateVerifier interface {
	RaftVerify(context.Context) (berth.Verification, error)
}

// raftVerify answers POST /v1/operator/raft/verify.
func raftVerify(c *call) (any, error) {
	store := c.s.cfg.Verifier
	if store == nil {
		return nil, &berth.InvalidError{Status: http.StatusNotFound, Text: "this store has no servers to compare"}
	}
	return store.RaftVerify(c.ctx)
}
