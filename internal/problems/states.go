package problems

import "strings"

// ServiceState is what the list of problems does not say about a service: whether it works, and whether it was replaced.
type ServiceState struct {
	Serves   bool   `json:",omitempty"`
	Down     bool   `json:",omitempty"`
	Deployed uint64 // changes when an instance comes, goes or is replaced, but not with the results of checks
}

// ServiceStates has the services of a datacenter by their lower-case names.
type ServiceStates map[string]ServiceState

// Of returns the zero value for a service that is not registered.
func (s ServiceStates) Of(service string) ServiceState { return s[strings.ToLower(service)] }

// States returns the states of the services in a Monitor's result.
func (r Result) States() ServiceStates {
	deployed, states := map[string]uint64{}, ServiceStates{}
	for _, n := range r.nodes {
		for _, in := range n.Services {
			deployed[strings.ToLower(in.Name)] += in.ModifyIndex
		}
	}
	for _, s := range r.Services {
		key := strings.ToLower(s.Name)
		states[key] = ServiceState{Serves: s.Healthy > 0, Down: s.Down, Deployed: deployed[key]}
	}
	return states
}
