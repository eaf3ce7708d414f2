// Package failover defines how the setting of `berth failover` is stored and reported.
//
// It is stored as a prepared query, which every release replicates, saves and restores. Three fields keep it apart
// from users' queries:
//
//   - The ID follows from the service's name, so a service has one failover. No release lets a client choose an ID.
//   - The TTL is no duration. Every release's API refuses that, so whatever /v1/query has written is no failover.
//   - The name has a random end. Names are unique, and users may choose any.
package failover

import (
	"crypto/sha256"
	"fmt"

	"berth"
)

const (
	// marker is the TTL of each such query. Its digit is the version of the format.
	marker = "berth-failover-1"
	// Prefix begins the name of each such query. A user's query may have it too.
	Prefix = marker + ":"
	// Feature is the name in the gossip tag "features" of agents that replicate and follow failovers.
	Feature = "fo"
)

// Query returns the stored form of a failover. The service's name is in lower case.
func Query(service string, datacenters []string) *berth.PreparedQuery {
	q := &berth.PreparedQuery{
		ID: queryID(service), Name: Prefix + service + ":" + berth.NewUUID(),
		Service: berth.ServiceQuery{Service: service, Failover: berth.QueryFailover{Datacenters: datacenters}},
	}
	q.DNS.TTL = marker
	return q
}

// Is reports whether q is the stored form of a failover, that of q.Service.Service.
func Is(q *berth.PreparedQuery) bool {
	return q.DNS.TTL == marker && q.ID == queryID(q.Service.Service)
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
