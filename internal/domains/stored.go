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

// FromQuery reverses Query.
func FromQuery(q *berth.PreparedQuery) Domain {
	return Domain{q.Service.Service, slices.Contains(q.Service.Tags, tagProxyLabels)}
}
