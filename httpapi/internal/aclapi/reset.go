package aclapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
)

// ResetHandler serves POST /reset, which makes a management token without asking for one.
func (h *Handlers) ResetHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /reset", func(w http.ResponseWriter, r *http.Request) {
		t, err := h.reset(r.Context(), r.URL.Query().Get("revoke") == "true")
		if err != nil {
			http.Error(w, err.Error(), web.StatusOf(err))
			return
		}
		w.Header()["Content-Type"] = []string{web.TypeJSON}
		_ = json.NewEncoder(w).Encode(newManagement(t)) // the client sees a short answer as an error
	})
	return mux
}

// reset makes a new management token. With revoke it then deletes all others. Outside the primary datacenter the new token is a local one, since
// the primary may be out of reach.
func (h *Handlers) reset(ctx context.Context, revoke bool) (*berth.ACLToken, error) {
	store, self := h.cfg.Store, &h.cfg
	if !self.Server {
		return nil, berth.Invalid("this agent is no server; run it on one of: " + strings.Join(h.servers(), ", "))
	}
	if store.ACLMode() == berth.ACLOff {
		return nil, model.ErrACLDisabled()
	}
	if revoke && self.PrimaryDatacenter != self.Datacenter { // from where deleted tokens would be copied again
		return nil, berth.Invalid("-revoke deletes tokens of all datacenters; run it on a server of the primary one, " + self.PrimaryDatacenter)
	}
	made, err := store.ACLWrite(ctx, berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{
		Description: "Management token made by berth acl reset", Local: self.PrimaryDatacenter != self.Datacenter,
		Grants: berth.ACLGrants{Policies: []berth.ACLLink{{ID: berth.ACLManagementID}}},
	}})
	if err != nil {
		return nil, err
	}
	h.cfg.Logger.Warn("a management token was made on this host by berth acl reset", "accessor", made.Token.AccessorID, "revoke", revoke)
	if revoke {
		err = h.revokeOthers(ctx, made.Token.AccessorID)
	}
	return made.Token, err
}

// servers names the servers of this datacenter that are alive.
func (h *Handlers) servers() (names []string) {
	for _, m := range h.cfg.Store.Members(false) {
		if m.Tags["role"] == "consul" && m.Status == berth.MemberAlive {
			names = append(names, m.Name)
		}
	}
	return names
}

// revokeOthers deletes all management tokens but one. Clients without a token lose the right to do everything, too.
func (h *Handlers) revokeOthers(ctx context.Context, keep string) error {
	store := h.cfg.Store
	roles, _, err := store.ACLRoles(ctx, berth.QueryOptions{})
	if err != nil {
		return err
	}
	managing := func(l berth.ACLLink) bool {
		return l.ID == berth.ACLManagementID || slices.ContainsFunc(roles, func(r *berth.ACLRole) bool { return r.ID == l.ID && linked(r.Grants.Policies, berth.ACLManagementID) })
	}
	tokens, _, err := store.ACLTokens(ctx, berth.QueryOptions{})
	if err != nil {
		return err
	}
	var errs []error
	for _, t := range tokens {
		if t.AccessorID == keep || !slices.ContainsFunc(t.Grants.Policies, managing) && !slices.ContainsFunc(t.Roles, managing) {
			continue
		}
		op := berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: t.AccessorID}}
		if t.AccessorID == berth.ACLAnonymousID { // this token cannot be deleted
			less := *t
			less.Grants.Policies, less.Roles = slices.DeleteFunc(slices.Clone(t.Grants.Policies), managing), slices.DeleteFunc(slices.Clone(t.Roles), managing)
			op = berth.ACLOp{Verb: berth.ACLUpdate, Token: &less}
		}
		if _, err := store.ACLWrite(ctx, op); err != nil && !errors.Is(err, berth.ErrACLNotFound) {
			errs = append(errs, fmt.Errorf("token %s could not be revoked, run the command again: %w", t.AccessorID, err))
		}
	}
	return errors.Join(errs...)
}
