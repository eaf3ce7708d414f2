package compat

import (
	"errors"
	"net/http"
	"slices"
	"testing"

	"github.com/hashicorp/consul/api"

	"berth/internal/testkit/testutil"
)

// wantStatus checks that the client reports a response with this status.
func wantStatus(t *testing.T, err error, code int) {
	t.Helper()
	if status, ok := errors.AsType[api.StatusError](err); !ok || status.Code != code {
		t.Fatalf("got %v, want status %d", err, code)
	}
}

func TestACL_BootstrapWorksOnce(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := dev(t, "-config", "acl: {enabled: true, default_policy: allow}")
	token, _, err := a.ACL().Bootstrap()
	noError(t, err)
	acl := a.clientAs(t, token.SecretID).ACL()
	self := must(acl.TokenReadSelf(nil))(t)
	equal(t, self.AccessorID, token.AccessorID)
	equal(t, self.Policies[0].Name, "global-management")
	equal(t, must(acl.Replication(nil))(t).Enabled, false)
	_, _, err = a.ACL().Bootstrap()
	wantStatus(t, err, http.StatusForbidden)
}

func TestACL_PolicyByNameAndInLists(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	acl := guarded(t).ACL()
	policy, _, err := acl.PolicyCreate(&api.ACLPolicy{Name: "audit", Rules: `operator = "read"`}, nil)
	noError(t, err)
	equal(t, must(acl.PolicyReadByName("audit", nil))(t), policy)

	policy.Name, policy.Datacenters = "billing", []string{"dc1"}
	renamed, _, err := acl.PolicyUpdate(policy, nil)
	noError(t, err)
	equal(t, must(acl.PolicyReadByName("audit", nil))(t), (*api.ACLPolicy)(nil))
	listed := map[string]*api.ACLPolicyListEntry{}
	for _, entry := range must(acl.PolicyList(nil))(t) {
		listed[entry.Name] = entry
	}
	equal(t, listed["billing"], &api.ACLPolicyListEntry{
		ID: policy.ID, Name: "billing", Datacenters: []string{"dc1"},
		Hash: renamed.Hash, CreateIndex: policy.CreateIndex, ModifyIndex: renamed.ModifyIndex,
	})
	_, err = acl.PolicyDelete(policy.ID, nil)
	noError(t, err)
	equal(t, len(must(acl.PolicyList(nil))(t)), len(listed)-1)
}

func TestACL_CloneOutlivesItsOriginal(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	acl := a.ACL()
	original, _, err := acl.TokenCreate(&api.ACLToken{
		ServiceIdentities: []*api.ACLServiceIdentity{{ServiceName: "mail"}},
	}, nil)
	noError(t, err)
	clone, _, err := acl.TokenClone(original.AccessorID, "rotated", nil)
	noError(t, err)
	_, err = acl.TokenDelete(original.AccessorID, nil)
	noError(t, err)

	mail := &api.AgentServiceRegistration{Name: "mail"}
	noError(t, a.Agent().ServiceRegisterOpts(mail, api.ServiceRegisterOpts{Token: clone.SecretID}))
	err = a.Agent().ServiceRegisterOpts(mail, api.ServiceRegisterOpts{Token: original.SecretID})
	wantStatus(t, err, http.StatusForbidden)

	filtered := must(acl.TokenListFiltered(api.ACLTokenFilterOptions{ServiceName: "mail"}, nil))(t)
	equal(t, len(filtered), 1)
	equal(t, filtered[0].Description, "rotated")
	isClone := func(entry *api.ACLTokenListEntry) bool { return entry.AccessorID == clone.AccessorID }
	equal(t, slices.ContainsFunc(must(acl.TokenList(nil))(t), isClone), true)
}

func TestACL_AgentTokens(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	anonymous := a.clientAs(t, "")
	for name, update := range map[string]func(*api.Agent, string, *api.WriteOptions) (*api.WriteMeta, error){
		"agent":        (*api.Agent).UpdateAgentACLToken,
		"dns":          (*api.Agent).UpdateDNSToken,
		"recovery":     (*api.Agent).UpdateAgentRecoveryACLToken,
		"registration": (*api.Agent).UpdateConfigFileRegistrationToken,
		"replication":  (*api.Agent).UpdateReplicationACLToken,
	} {
		t.Run(name, func(t *testing.T) {
			secret := a.token(t, `node "n1" { policy = "write" }`)
			_, err := update(anonymous.Agent(), secret, nil)
			wantStatus(t, err, http.StatusForbidden)
			_, err = update(a.Agent(), secret, nil)
			noError(t, err)
		})
	}
	_, _, err := anonymous.KV().Get("motd", nil)
	wantStatus(t, err, http.StatusForbidden)
	_, err = a.Agent().UpdateDefaultACLToken(a.token(t, `key "motd" { policy = "read" }`), nil)
	noError(t, err)
	_, _, err = anonymous.KV().Get("motd", nil)
	noError(t, err)
}
