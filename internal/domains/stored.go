package domains

import (
	"slices"

	"berth"
	"berth/internal/setting"
)

const tagProxyLabels = "proxy-labels"

// Query returns the stored form of the domain.
func (d Domain) Query() *berth.PreparedQuery {
	value := berth.ServiceQuery{Service: d.Name}
	if d.ProxyLabels {
		value.Tags = []string{tagProxyLabels}
	}
	return setting.Domain.Query(value)
}

// FromQuery returns the domain whose stored form q is, if it is one.
func FromQuery(q *berth.PreparedQuery) (Domain, bool) {
	return Domain{q.Service.Service, slices.Contains(q.Service.Tags, tagProxyLabels)}, setting.Domain.Is(q)
}
