package apitypes

import "berth"

// HostContainersOf is one host in the response of /v1/catalog/explain, with each berth.ContainerReport as a C.
type HostContainersOf[C any] struct {
	Node       string
	Containers []C
	Error      string `json:",omitempty"` // there is no answer
	Warning    string `json:",omitempty"` // containers may be missing or shown as last seen
}

// HostContainers is HostContainersOf as clients read it.
type HostContainers = HostContainersOf[berth.ContainerReport]
