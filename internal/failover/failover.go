// Package failover defines how the setting of `berth failover` is stored and reported.
//
// It is stored as a prepared query, which every release replicates, saves and restores. The query's ID follows from
// the service's name. No release lets a client choose an ID, so a user's query is never taken for a failover.
package failover

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"berth"
)

const (
	// Prefix begins the name of each such query. It is stored, and its digit is the version of the format.
	Prefix = "berth-failover-1:"
	// Feature is the name in the gossip tag "features" of agents that replicate and follow failovers.
	Feature = "fo"
)

// Query returns the stored form of a failover. The service's name is in lower case.
func Query(service string, datacenters []string) *berth.PreparedQuery {
	return &berth.PreparedQuery{
		ID: queryID(service), Name: Prefix + service,
		Service: berth.ServiceQuery{Service: service, Failover: berth.QueryFailover{Datacenters: datacenters}},
	}
}

// Is reports whether q is the stored form of a failover, that of q.Service.Service.
func Is(q *berth.PreparedQuery) bool {
	service, ok := strings.CutPrefix(q.Name, Prefix)
	return ok && q.Template.Type == "" && q.Service.Service == service && q.ID == queryID(service)
}

func queryID(service string) string {
	b := sha256.Sum256([]byte(Prefix + service))
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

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
