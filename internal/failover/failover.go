// Package failover defines how the setting of `berth failover` is stored and reported.
package failover

import (
	"berth"
	"berth/internal/setting"
)

// Feature is the name in the gossip tag "features" of agents that replicate and follow failovers.
const Feature = "fo"

// Prefix begins the name of each failover's query. A user's query may have it too.
var Prefix = setting.Failover.Prefix()

// Query returns the stored form of a failover. The service's name is in lower case.
func Query(service string, datacenters []string) *berth.PreparedQuery {
	return setting.Failover.Query(berth.ServiceQuery{Service: service, Failover: berth.QueryFailover{Datacenters: datacenters}})
}

// Is reports whether q is the stored form of a failover, that of q.Service.Service.
func Is(q *berth.PreparedQuery) bool { return setting.Failover.Is(q) }

// Status is a failover as the API reports it.
type Status struct {
	Service string
	Local   Site
	Targets []Site // in the order in which DNS tries them
	LeadsTo string // the datacenter whose instances DNS returns; "" if it returns none
}

// Site is the health of a service in one datacenter.
type Site struct {
	Datacenter string
	Healthy    int
	Error      string `json:",omitempty"` // why Healthy is not known
}

// FailedOver reports whether the service's names lead to another datacenter.
func (s Status) FailedOver() bool { return s.LeadsTo != "" && s.LeadsTo != s.Local.Datacenter }
