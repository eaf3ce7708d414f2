package problems

import (
	"cmp"
	"strconv"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// ServiceState is what the list of problems does not say about a service: whether it works, and whether it was replaced.
type ServiceState struct {
	Serves bool `json:",omitempty"`
	Down   bool `json:",omitempty"`
	// Deployed identifies the instances, and the proxies and instances that their checks follow. A redeploy adds an entry,
	// and the restart of a container does not.
	Deployed []string `json:",omitempty"`
}

// ServiceStates has the services of a datacenter by their lower-case names.
type ServiceStates map[string]ServiceState

// Of returns the zero value for a service that is not registered.
func (s ServiceStates) Of(service string) ServiceState { return s[strings.ToLower(service)] }

// States returns the states of the services in a Monitor's result.
func (r Result) States() ServiceStates {
	deployed, states := map[string][]string{}, ServiceStates{}
	add := func(service, identity string) {
		if key := strings.ToLower(service); identity != "" {
			deployed[key] = append(deployed[key], identity)
		}
	}
	identities := map[cause]string{}
	for _, n := range r.nodes {
		for _, in := range n.Services {
			identity := cmp.Or(in.Meta[berth.MetaContainer], strconv.FormatUint(in.ModifyIndex, 10))
			identities[newCause(inInstance, n.Node.Name, in.ID)] = identity
			add(in.Name, identity)
		}
	}
	for _, n := range r.nodes {
		for _, c := range n.Checks {
			if d := c.Definition; d.AliasService != "" {
				add(c.ServiceName, identities[newCause(inInstance, cmp.Or(d.AliasNode, n.Node.Name), d.AliasService)])
			} else if proxied.ChecksProxy(c) {
				add(c.ServiceName, c.Notes)
			}
		}
	}
	for _, s := range r.Services {
		key := strings.ToLower(s.Name)
		states[key] = ServiceState{Serves: s.Healthy > 0, Down: s.Down, Deployed: deployed[key]}
	}
	return states
}
