package inventory

import (
	"net/http"
	"slices"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/serviceurl"
)

// TextHostFailed says why an instance of a failed host is not healthy.
const TextHostFailed = "its host does not answer"

// FailedHosts finds the instances that the agent's DNS omits although their checks pass: their host has failed, and no
// leader has recorded that in the catalog. nil has none.
type FailedHosts struct {
	e       *cli.Env
	node    string                       // the agent's, whose checks may be newer than the catalog's
	reports map[string]serviceurl.Report // by service
}

// NewFailedHosts asks the agent of e, whose node has this name.
func NewFailedHosts(e *cli.Env, node string) *FailedHosts {
	return &FailedHosts{e: e, node: node, reports: map[string]serviceurl.Report{}}
}

// Has reports whether the host of an instance has failed. The catalog must not have the instance as critical.
func (f *FailedHosts) Has(node, service, id string) (bool, error) {
	if f == nil || node == f.node {
		return false, nil
	}
	r, known := f.reports[service]
	if !known {
		var err error
		r, err = f.e.Agent.Agent().Reach(f.e.Ctx, service)
		// An older agent lacks the endpoint, and an operator may block it.
		if err != nil && !client.HasStatus(err, http.StatusNotFound) && !client.HasStatus(err, http.StatusForbidden) {
			return false, err
		}
		f.reports[service] = r
	}
	return slices.ContainsFunc(r.Instances, func(x serviceurl.Instance) bool {
		return x.Node == node && x.ID == id && x.Status == berth.StatusCritical
	}), nil
}
