package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"berth"
	"berth/internal/apitypes"
)

// ACL has the calls for access control.
type ACL struct{ c *Client }

// ACL returns the calls for access control.
func (c *Client) ACL() ACL { return ACL{c} }

// Status returns the mode of access control.
func (a ACL) Status(ctx context.Context) (berth.ACLStatus, error) {
	return get[berth.ACLStatus](ctx, a.c, "/v1/acl/status", nil)
}

// Bootstrap creates the first management token. With a nil request the servers choose its secret.
func (a ACL) Bootstrap(ctx context.Context, r *apitypes.ACLBootstrapRequest) (apitypes.ACLManagementToken, error) {
	var body any
	if r != nil {
		body = r
	}
	return call[apitypes.ACLManagementToken](ctx, a.c, http.MethodPut, "/v1/acl/bootstrap", nil, body)
}

// Reset creates another management token, and with revoke deletes the others. Only a server's admin socket has it.
func (a ACL) Reset(ctx context.Context, revoke bool) (apitypes.ACLManagementToken, error) {
	return call[apitypes.ACLManagementToken](ctx, a.c, http.MethodPost, "/reset", Query("revoke", when(revoke, "true")), nil)
}

// Replication returns how the datacenter copies the objects of the primary one.
func (a ACL) Replication(ctx context.Context) (apitypes.ACLReplication, error) {
	return get[apitypes.ACLReplication](ctx, a.c, "/v1/acl/replication", nil)
}

// Adopt replaces the datacenter's objects by those of the primary one.
func (a ACL) Adopt(ctx context.Context) error {
	return a.c.Call(ctx, http.MethodPost, "/v1/acl/adopt", nil, nil, nil)
}

const pathAuthorize = "/v1/internal/acl/authorize"

// Authorize asks which of some permissions the client's token has.
func (a ACL) Authorize(ctx context.Context, questions []apitypes.ACLQuestion) ([]apitypes.ACLAnswer, error) {
	return call[[]apitypes.ACLAnswer](ctx, a.c, http.MethodPost, pathAuthorize, nil, questions)
}

// Explain asks whether a token has one permission, and why. An empty accessor is the client's token.
func (a ACL) Explain(ctx context.Context, accessor string, q apitypes.ACLQuestion) (apitypes.ACLAnswer, error) {
	body := []map[string]string{{"Resource": q.Resource, "Access": q.Access, "Segment": q.Segment}}
	answers, err := call[[]apitypes.ACLAnswer](ctx, a.c, http.MethodPost, pathAuthorize, Query("accessor", accessor), body)
	if err == nil && len(answers) != 1 {
		err = fmt.Errorf("the agent gave %d answers to one question", len(answers))
	}
	if err != nil {
		return apitypes.ACLAnswer{}, err
	}
	return answers[0], nil
}

// Seen returns the requests that the dry run has recorded for a token, or for all if accessor is empty.
func (a ACL) Seen(ctx context.Context, accessor string) ([]berth.ACLUse, error) {
	return get[[]berth.ACLUse](ctx, a.c, "/v1/acl/seen", Query("accessor", accessor))
}

// ForgetSeen deletes what Seen returns.
func (a ACL) ForgetSeen(ctx context.Context, accessor string) error {
	return a.c.Call(ctx, http.MethodDelete, "/v1/acl/seen", Query("accessor", accessor), nil, nil)
}

// Propose returns rules that allow a token's recorded requests, added to those of the policy if one is named.
func (a ACL) Propose(ctx context.Context, accessor, policy string) (apitypes.ACLProposal, error) {
	return get[apitypes.ACLProposal](ctx, a.c, "/v1/acl/propose", Query("accessor", accessor, "policy", policy))
}

// Templates returns the templated policies by name.
func (a ACL) Templates(ctx context.Context) (map[string]apitypes.ACLTemplate, error) {
	return get[map[string]apitypes.ACLTemplate](ctx, a.c, "/v1/acl/templated-policies", nil)
}

// Template returns one templated policy.
func (a ACL) Template(ctx context.Context, name string) (apitypes.ACLTemplate, error) {
	return get[apitypes.ACLTemplate](ctx, a.c, "/v1/acl/templated-policy/name/"+segments(name), nil)
}

// Preview returns the policy to which a templated policy expands.
func (a ACL) Preview(ctx context.Context, t apitypes.ACLTemplatedPolicy) (apitypes.ACLPolicy, error) {
	body := compactVariables(*cmp.Or(t.TemplateVariables, new(apitypes.ACLTemplateVariables)))
	path := "/v1/acl/templated-policy/preview/" + segments(t.TemplateName)
	return call[apitypes.ACLPolicy](ctx, a.c, http.MethodPost, path, nil, body)
}
