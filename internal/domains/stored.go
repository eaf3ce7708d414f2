package domains

import (
	"slices"

	"berth"
	"berth/internal/setting"
)

// A domain has at most one of these tags. 0.5.0 knows only the first, so its agents take no name that needs a proof.
const (
	tagProxyLabels  = "proxy-labels"
	tagProvenLabels = "proven-labels"
)

// Query returns the stored form of the domain.
func (d Domain) Query() *berth.PreparedQuery {
	value := berth.ServiceQuery{Service: d.Name}
	switch {
	case d.Proof:
		value.Tags = []string{tagProvenLabels}
	case d.ProxyLabels:
		value.Tags = []string{tagProxyLabels}
	}
	return setting.Domain.Query(value)
}

// FromQuery reverses Query.
func FromQuery(q *berth.PreparedQuery) Domain {
	proof := slices.Contains(q.Service.Tags, tagProvenLabels)
	return Domain{Name: q.Service.Service, ProxyLabels: proof || slices.Contains(q.Service.Tags, tagProxyLabels), Proof: proof}
}
