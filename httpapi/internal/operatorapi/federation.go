package operatorapi

import (
	"fmt"
	"net/http"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
)

// FederationAccept answers POST /v1/operator/federation/accept?name=DATACENTER.
func (h *Handlers) FederationAccept(c *web.Call) (any, error) {
	accept, name := h.cfg.AcceptDatacenter, c.Request.URL.Query().Get("name")
	switch {
	case accept == nil:
		return nil, &berth.InvalidError{Status: http.StatusNotFound, Text: "this store has no federation"}
	case name == "":
		return nil, berth.Invalid("name the datacenter to accept: ?name=DATACENTER")
	}
	if err := h.refuseACLLoss(c, name); err != nil {
		return nil, err
	}
	id, err := accept(c.Ctx, name)
	return apitypes.AcceptedDatacenter{Datacenter: name, ClusterID: id}, err
}

// maxLossesListed bounds the refusal of an accept.
const maxLossesListed = 20

// refuseACLLoss returns an error if accepting a datacenter would delete ACL objects, unless the request has ?force.
func (h *Handlers) refuseACLLoss(c *web.Call, datacenter string) error {
	force, err := c.Form.Flag("force")
	if err != nil {
		return berth.Invalid("force must be true or false")
	}
	if force || h.cfg.LostByAccepting == nil {
		return nil
	}
	lost, err := h.cfg.LostByAccepting(c.Ctx, datacenter)
	if err != nil || len(lost) == 0 {
		return err
	}
	list := strings.Join(lost[:min(len(lost), maxLossesListed)], "\n  ")
	if more := len(lost) - maxLossesListed; more > 0 {
		list += fmt.Sprintf("\n  and %d more", more)
	}
	if c.May(acl.ACL, acl.Read, "") != nil {
		list = "(the list needs acl:read)"
	}
	return web.StatusError(http.StatusConflict, fmt.Sprintf("%s lacks %d of the policies, roles and tokens here, "+
		"and accepting it would delete what may be their last copy:\n  %s\n"+
		"Restore a backup in %[1]s first, or add -force (?force in the API) to delete them", datacenter, len(lost), list))
}
