package main

import (
	"net/http"
	"slices"

	"berth"
	"berth/internal/client"
	"berth/internal/reach"
)

const textHostFailed = "its host does not answer"

// failedHosts finds the instances that the agent's DNS omits although their checks pass: their host has failed, and no
// leader has recorded that in the catalog. nil has none.
type failedHosts struct {
	e       *env
	node    string                  // the agent's, whose checks may be newer than the catalog's
	reports map[string]reach.Report // by service
}

func newFailedHosts(e *env, node string) *failedHosts {
	return &failedHosts{e: e, node: node, reports: map[string]reach.Report{}}
}

// has reports whether the host of an instance has failed. The catalog must not have the instance as critical.
func (f *failedHosts) has(node, service, id string) (bool, error) {
	if f == nil || node == f.node {
		return false, nil
	}
	r, known := f.reports[service]
	if !known {
		err := f.e.agent.Get(f.e.ctx, "/v1/agent/reach/"+client.Segment(service), nil, &r)
		// An older agent lacks the endpoint, and an operator may block it.
		if err != nil && !client.HasStatus(err, http.StatusNotFound) && !client.HasStatus(err, http.StatusForbidden) {
			return false, err
		}
		f.reports[service] = r
	}
	return slices.ContainsFunc(r.Instances, func(x reach.Instance) bool {
		return x.Node == node && x.ID == id && x.Status == berth.StatusCritical
	}), nil
}
