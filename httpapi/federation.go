package httpapi

import (
	"net/http"

	"berth"
)

// federationAccept answers POST /v1/operator/federation/accept?name=DATACENTER.
func federationAccept(c *call) (any, error) {
	accept, name := c.s.cfg.AcceptDatacenter, c.r.URL.Query().Get("name")
	switch {
	case accept == nil:
		return nil, &berth.InvalidError{Status: http.StatusNotFound, Text: "this store has no federation"}
	case name == "":
		return nil, berth.Invalid("name the datacenter to accept: ?name=DATACENTER")
	}
	id, err := accept(c.ctx, name)
	return struct{ Datacenter, ClusterID string }{name, id}, err
}
