// Package setting defines how a datacenter's settings are stored: those of `berth failover`, `berth domain` and
// `berth doctor -dismiss`.
//
// A setting is a prepared query, which every release replicates, saves and restores. Three fields keep it apart
// from users' queries:
//
//   - The ID follows from the subject, so a subject has one setting of a kind. No release lets a client choose an ID.
//   - The TTL is no duration. Every release's API refuses that, so whatever /v1/query has written is no setting.
//   - The name has a random end. Names are unique, and users may choose any.
package setting

import (
	"crypto/sha256"
	"uuid"

	"berth"
)

// Kind is the TTL of a setting's query. Its digit is the version of the format.
type Kind string

// The kinds of settings.
const (
	Failover  Kind = "berth-failover-1"
	Domain    Kind = "berth-domain-1"
	Dismissal Kind = "berth-dismissal-1"
)

// Is reports whether q is a setting of any kind.
func Is(q *berth.PreparedQuery) bool { return Failover.Is(q) || Domain.Is(q) || Dismissal.Is(q) }

// Is reports whether q is a setting of this kind. Its subject is q.Service.Service.
func (k Kind) Is(q *berth.PreparedQuery) bool {
	return q.DNS.TTL == string(k) && q.ID == k.id(q.Service.Service)
}

// Prefix begins the name of each query of this kind. A user's query may have it too.
func (k Kind) Prefix() string { return string(k) + ":" }

// Query returns the stored form of a setting, whose subject is value.Service.
func (k Kind) Query(value berth.ServiceQuery) *berth.PreparedQuery {
	q := &berth.PreparedQuery{ID: k.id(value.Service), Name: k.Prefix() + value.Service + ":" + berth.NewUUID(), Service: value}
	q.DNS.TTL = string(k)
	return q
}

func (k Kind) id(subject string) string {
	b := sha256.Sum256([]byte(k.Prefix() + subject))
	return uuid.UUID(b[:16]).String()
}
