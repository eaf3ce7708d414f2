package compat

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"berth/internal/testkit/testutil"
)

// These tests send the requests of programs, in their order: programs that cannot be built here, and programs whose other tests say nothing
// about rights.

// What Traefik asks at each refresh of providers.consulCatalog, and at the start of providers.consul.
func TestRights_Traefik(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "web", Port: 80, Tags: []string{"traefik.enable=true"}}))
	_, err := a.KV().Put(&api.KVPair{Key: "traefik/http/routers/web/rule", Value: []byte("Host(`web`)")}, nil)
	noError(t, err)
	eventually(t, 10*time.Second, func() error {
		all, _, err := a.Catalog().Service("web", "", nil)
		if err == nil && len(all) == 0 {
			err = errors.New("web is not in the catalog")
		}
		return err
	})
	smallest(t, a, rightsOfDiscovery, func(c *api.Client) error {
		names, _, err := c.Catalog().Services(nil)
		if err != nil || len(names["web"]) == 0 {
			return fmt.Errorf("services: %v, %w", names, err)
		}
		const tag = "traefik.enable=true"
		instances, _, err := c.Catalog().Service("web", tag, nil)
		if err != nil {
			return err
		}
		entries, _, err := c.Health().Service("web", tag, false, nil)
		if err != nil || len(entries) != 1 || len(instances) != 1 {
			return fmt.Errorf("%d instances, %d with checks, %w", len(instances), len(entries), err)
		}
		return nil
	})
	smallest(t, a, rightsOfTraefikKV, func(c *api.Client) error {
		if _, _, err := c.KV().Get("traefik/none", nil); err != nil { // whether the store answers
			return err
		}
		pairs, _, err := c.KV().List("traefik", nil)
		if err != nil || len(pairs) != 1 {
			return fmt.Errorf("%d keys, %w", len(pairs), err)
		}
		return nil
	})
}

// What Fabio does: its own registration, routes from keys, and the instances whose checks pass. It waits for changes of all checks.
func TestRights_Fabio(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "web", Port: 80, Tags: []string{"urlprefix-/"}, Check: &api.AgentServiceCheck{CheckID: "web", TTL: "60s", Status: "passing"}}))
	_, err := a.KV().Put(&api.KVPair{Key: "fabio/config", Value: []byte("route add x /x http://10.9.0.1/")}, nil)
	noError(t, err)
	status := func(c *api.Client, o api.QueryOptions) (string, uint64, error) {
		o.RequireConsistent = true
		checks, meta, err := c.Health().State("any", &o)
		if err != nil {
			return "", 0, err
		}
		for _, check := range checks {
			if check.ServiceName == "web" {
				return check.Status, meta.LastIndex, nil
			}
		}
		return "", meta.LastIndex, errors.New("web has no check")
	}
	eventually(t, 10*time.Second, func() error { _, _, err := status(a.Client, api.QueryOptions{}); return err })
	smallest(t, a, rightsOfFabio, func(c *api.Client) error {
		if _, err := c.Agent().Self(); err != nil {
			return err
		}
		if err := c.Agent().ServiceRegister(&api.AgentServiceRegistration{ID: "fabio-n1-9998", Name: "fabio", Port: 9998}); err != nil {
			return err
		}
		if own, err := c.Agent().Services(); err != nil || own["fabio-n1-9998"] == nil {
			return fmt.Errorf("its own registration: %v, %w", own, err)
		}
		if routes, _, err := c.KV().List("fabio/config", &api.QueryOptions{RequireConsistent: true}); err != nil || len(routes) != 1 {
			return fmt.Errorf("%d routes in keys, %w", len(routes), err)
		}
		if s, _, err := status(c, api.QueryOptions{}); err != nil || s != api.HealthPassing {
			return fmt.Errorf("status %q, %w", s, err)
		}
		if instances, _, err := c.Catalog().Service("web", "", &api.QueryOptions{RequireConsistent: true}); err != nil || len(instances) != 1 {
			return fmt.Errorf("%d instances, %w", len(instances), err)
		}
		return c.Agent().ServiceDeregister("fabio-n1-9998")
	})
	_, index, err := status(a.Client, api.QueryOptions{})
	noError(t, err)
	noError(t, a.Agent().FailTTL("web", "down"))
	eventually(t, 10*time.Second, func() (err error) {
		s := ""
		if s, index, err = status(a.Client, api.QueryOptions{WaitIndex: index, WaitTime: 5 * time.Second}); err == nil && s != api.HealthCritical {
			err = fmt.Errorf("status %q after the check failed", s)
		}
		return err
	})
}

// What HAProxy's Data Plane API asks every few seconds: the services whose names match an expression, and the instances of each.
func TestRights_HAProxy(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	for _, name := range []string{"web-shop", "other"} {
		noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: name, Port: 80}))
	}
	matching := &api.QueryOptions{Filter: `ServiceName matches "^web-.*"`}
	eventually(t, 10*time.Second, func() error {
		names, _, err := a.Catalog().Services(matching)
		if err == nil && len(names) != 1 {
			err = fmt.Errorf("services %v", names)
		}
		return err
	})
	smallest(t, a, rightsOfDiscovery, func(c *api.Client) error {
		names, _, err := c.Catalog().Services(matching)
		if err != nil || len(names) != 1 || names["web-shop"] == nil {
			return fmt.Errorf("services %v, %w", names, err)
		}
		entries, meta, err := c.Health().Service("web-shop", "", false, nil)
		if err != nil || len(entries) != 1 || len(entries[0].Checks) == 0 || meta.LastIndex == 0 {
			return fmt.Errorf("%d instances, %w", len(entries), err)
		}
		return nil
	})
}

// What Vault does with storage "consul": its address, entries, the lock of the active server, and its registration with a check.
func TestRights_Vault(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	smallest(t, a, rightsOfVault, func(c *api.Client) error {
		if _, err := c.Agent().Self(); err != nil {
			return err
		}
		if _, err := c.KV().Put(&api.KVPair{Key: "vault/core/seal-config", Value: []byte("{}")}, nil); err != nil {
			return err
		}
		if ok, _, _, err := c.KV().Txn(api.KVTxnOps{{Verb: api.KVSet, Key: "vault/sys/a", Value: []byte("1")}, {Verb: api.KVDelete, Key: "vault/sys/b"}}, nil); err != nil || !ok {
			return fmt.Errorf("transaction: %v, %w", ok, err)
		}
		if keys, _, err := c.KV().Keys("vault/", "/", nil); err != nil || !slices.Contains(keys, "vault/core/") {
			return fmt.Errorf("keys: %v, %w", keys, err)
		}
		if err := locked(c, &api.LockOptions{Key: "vault/core/lock", Value: []byte("v1"), SessionName: "Vault Lock", MonitorRetries: 5}); err != nil {
			return err
		}
		if _, _, err := c.Catalog().Service("vault", "", &api.QueryOptions{AllowStale: true}); err != nil {
			return err
		}
		const id, check = "vault:10.9.0.1:8200", "vault:10.9.0.1:8200:vault-sealed-check"
		if err := c.Agent().ServiceRegister(&api.AgentServiceRegistration{ID: id, Name: "vault", Address: "10.9.0.1", Port: 8200}); err != nil {
			return err
		}
		return errors.Join(
			c.Agent().CheckRegister(&api.AgentCheckRegistration{ID: check, Name: "Vault Sealed Status", ServiceID: id, AgentServiceCheck: api.AgentServiceCheck{TTL: "5s"}}),
			c.Agent().PassTTL(check, "Vault Unsealed"),
			c.Agent().ServiceDeregister(id))
	})
}

// What Terraform does with backend "consul" at `apply`: the workspaces, the lock with its description, the state read and written.
func TestRights_TerraformState(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	smallest(t, a, rightsOfTerraformState, func(c *api.Client) error {
		const path = "terraform/state"
		if _, _, err := c.KV().Keys(path+"-env:", "/", nil); err != nil {
			return err
		}
		session, _, err := c.Session().Create(&api.SessionEntry{Name: api.DefaultLockSessionName, TTL: "15s", LockDelay: time.Millisecond}, nil)
		if err != nil {
			return err
		}
		defer func() { _, _ = c.Session().Destroy(session, nil) }()
		return locked(c, &api.LockOptions{Key: path + "/.lock", Session: session, LockWaitTime: time.Second, LockTryOnce: true}, func() error {
			if _, err := c.KV().Put(&api.KVPair{Key: path + "/.lockinfo", Value: []byte("{}")}, nil); err != nil {
				return err
			}
			old, _, err := c.KV().Get(path, nil)
			if err != nil {
				return err
			}
			op := &api.KVTxnOp{Verb: api.KVSet, Key: path, Value: []byte(`{"version":4}`)}
			if old != nil {
				op.Verb, op.Index = api.KVCAS, old.ModifyIndex
			}
			ok, resp, _, err := c.KV().Txn(api.KVTxnOps{op}, nil)
			if err != nil || !ok || len(resp.Results) != 1 {
				return fmt.Errorf("write the state: %v %+v, %w", ok, resp, err)
			}
			if _, err := c.KV().DeleteTree(path+"/tfstate.abc/", nil); err != nil { // chunks of an older, larger state
				return err
			}
			_, err = c.KV().Delete(path+"/.lockinfo", nil)
			return err
		})
	})
}

// locked takes a lock, runs what needs it, and gives the lock back.
func locked(c *api.Client, o *api.LockOptions, run ...func() error) error {
	lock, err := c.LockOpts(o)
	if err != nil {
		return err
	}
	held, err := lock.Lock(nil)
	if err != nil || held == nil {
		return fmt.Errorf("lock: %v, %w", held != nil, err)
	}
	for _, f := range run {
		err = errors.Join(err, f())
	}
	return errors.Join(err, lock.Unlock())
}

// Terraform creates objects, reads them back, and plans again: what it reads must be what it wrote, or each plan shows a change. Then
// it updates them, and removes them.
func TestRights_TerraformACL(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	smallest(t, a, rightsOfTerraformACL, func(c *api.Client) error { return applyACL(c.ACL()) })
}

func applyACL(c *api.ACL) error {
	policy := &api.ACLPolicy{Name: "app", Description: "reads keys", Rules: "# comment\nkey_prefix \"app/\" {\n  policy = \"read\"\n}\n", Datacenters: []string{"dc1"}}
	p, _, err := c.PolicyCreate(policy, nil)
	if err != nil {
		return err
	}
	role := &api.ACLRole{Name: "app", Description: "r", Policies: []*api.ACLLink{{ID: p.ID}}, ServiceIdentities: []*api.ACLServiceIdentity{{ServiceName: "web"}},
		NodeIdentities: []*api.ACLNodeIdentity{{NodeName: "n1", Datacenter: "dc1"}}}
	r, _, err := c.RoleCreate(role, nil)
	if err != nil {
		return err
	}
	token := &api.ACLToken{Description: "t", Policies: []*api.ACLLink{{Name: "app"}}, Roles: []*api.ACLLink{{Name: "app"}}, Local: true,
		TemplatedPolicies: []*api.ACLTemplatedPolicy{{TemplateName: api.ACLTemplatedPolicyServiceName, TemplateVariables: &api.ACLTemplatedPolicyVariables{Name: "db"}}}}
	created, _, err := c.TokenCreate(token, nil)
	if err != nil {
		return err
	}
	plan := func() error {
		gotP, _, err := c.PolicyRead(p.ID, nil)
		if err != nil {
			return err
		}
		gotR, _, err := c.RoleRead(r.ID, nil)
		if err != nil {
			return err
		}
		gotT, _, err := c.TokenRead(created.AccessorID, nil)
		if err != nil {
			return err
		}
		return errors.Join(
			differs("policy", []any{gotP.Name, gotP.Description, gotP.Rules, gotP.Datacenters}, []any{policy.Name, policy.Description, policy.Rules, policy.Datacenters}),
			differs("role", []any{gotR.Name, gotR.Description, names(gotR.Policies), *gotR.ServiceIdentities[0], *gotR.NodeIdentities[0]},
				[]any{role.Name, role.Description, []string{policy.Name}, *role.ServiceIdentities[0], *role.NodeIdentities[0]}),
			differs("token", []any{gotT.SecretID, gotT.Description, names(gotT.Policies), names(gotT.Roles), gotT.Local, *gotT.TemplatedPolicies[0].TemplateVariables},
				[]any{created.SecretID, token.Description, []string{policy.Name}, []string{role.Name}, token.Local, *token.TemplatedPolicies[0].TemplateVariables}))
	}
	if err := plan(); err != nil {
		return err
	}
	policy.ID, policy.Rules, policy.Name = p.ID, `key "app" { policy = "write" }`, "app2"
	role.ID, role.Description = r.ID, "changed"
	token.AccessorID, token.Description, token.Policies = created.AccessorID, "changed", []*api.ACLLink{{ID: p.ID}}
	_, _, errP := c.PolicyUpdate(policy, nil)
	_, _, errR := c.RoleUpdate(role, nil)
	_, _, errT := c.TokenUpdate(token, nil)
	if err := errors.Join(errP, errR, errT, plan()); err != nil {
		return fmt.Errorf("update: %w", err)
	}
	_, errT = c.TokenDelete(created.AccessorID, nil)
	_, errR = c.RoleDelete(r.ID, nil)
	_, errP = c.PolicyDelete(p.ID, nil)
	if err := errors.Join(errP, errR, errT); err != nil {
		return err
	}
	// Terraform finds out in this way that somebody else has removed an object, and makes it again.
	if _, _, err := c.TokenRead(created.AccessorID, nil); err == nil || !strings.Contains(err.Error(), "ACL not found") {
		return fmt.Errorf("read a deleted token: %w", err)
	}
	return nil
}

func names(links []*api.ACLLink) (out []string) {
	for _, l := range links {
		out = append(out, l.Name)
	}
	return out
}

func differs(what string, got, want []any) error {
	if g, w := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); g != w {
		return fmt.Errorf("the next plan changes the %s:\nread    %s\nwritten %s", what, g, w)
	}
	return nil
}
