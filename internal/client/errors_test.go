package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/removal"
	"berth/internal/testkit/testutil"
)

// The sentences are those of released agents and of Consul, which a change to this tree does not reach.
func TestStatusError_Causes(t *testing.T) {
	const lacks = "Permission denied: token with AccessorID 'a' lacks permission 'key:read' on \"k\""
	causes := []error{
		ErrNoPermission, ErrHostToken, ErrACLNotFound, ErrUnknownSecret, ErrBootstrapped, ErrNoLeader, ErrReturning,
		ErrUnknownHost, ErrNoRegistrator, ErrStaleIndex, berth.ErrACLNotFound, berth.ErrNoLeader, berth.ErrPermissionDenied,
	}
	for _, x := range []struct {
		code      int
		text      string
		hostToken bool
		want      []error
	}{
		{403, lacks, false, []error{ErrNoPermission}},
		{403, lacks, true, []error{ErrNoPermission, ErrHostToken}},
		{403, "Permission denied", false, []error{ErrNoPermission}},
		{403, "ACL not found", false, []error{ErrACLNotFound, ErrUnknownSecret}},
		{403, "token does not exist: ACL not found", false, []error{ErrACLNotFound}},
		{404, "Requested policy does not exist: ACL not found", false, nil},
		{403, "Permission denied: ACL bootstrap no longer allowed (reset index: 9)", false, []error{ErrBootstrapped}},
		{403, "Endpoint is blocked", true, nil},
		{500, "No cluster leader", false, []error{ErrNoLeader}},
		{500, berth.ErrNoServers.Error(), false, []error{ErrNoLeader}},
		{503, removal.Returning, false, []error{ErrReturning}},
		{404, `datacenter dc1 has no host "x": see the members`, false, []error{ErrUnknownHost}},
		{404, "Docker registration is not enabled on this agent", false, []error{ErrNoRegistrator}},
		{404, "", false, nil},
		{409, `{"Errors":[{"What":"failed to set node \"n\", index is stale"}]}`, false, []error{ErrStaleIndex}},
		{409, `{"Errors":[{"What":"another cause"},{"What":"index is stale"}]}`, false, nil},
	} {
		c := InProcess(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if x.hostToken {
				w.Header().Set(HeaderHostToken, "true")
			}
			http.Error(w, x.text, x.code)
		}))
		err := fmt.Errorf("wrapped: %w", c.Get(t.Context(), "/", nil, nil))
		for _, cause := range causes {
			if got := errors.Is(err, cause); got != slices.Contains(x.want, cause) {
				t.Errorf("%d %s: is %q: got %v", x.code, x.text, cause, got)
			}
		}
	}
}

func TestAwaitsAdoption(t *testing.T) {
	for text, want := range map[string]bool{
		"to replace them by those of dc1, run here: berth acl adopt -replace": true, "No path to datacenter": false,
	} {
		r := apitypes.ACLReplication{ACLReplication: berth.ACLReplication{LastErrorMessage: text}}
		if AwaitsAdoption(r) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}

func TestAsOwn(t *testing.T) {
	other := &StatusError{500, "disk full"}
	for err, want := range map[error]error{
		&StatusError{500, "rpc error: " + berth.ErrNoPath.Error()}: berth.ErrNoPath,
		&StatusError{403, berth.ErrACLNotFound.Error()}:            berth.ErrACLNotFound,
		&StatusError{404, "Query not found"}:                       &berth.InvalidError{Status: 404, Text: "Unexpected response code: 404 (Query not found)"},
		other:                                                      other,
		context.Canceled:                                           context.Canceled,
	} {
		testutil.Equal(t, AsOwn(err), want)
	}
}
