package state

import (
	"berth/internal/domains"
	"berth/internal/setting"
)

// Domains returns the domains that `berth domain` has added.
func (v View) Domains() (list []domains.Domain) {
	for q := range each[preparedQuery](v.r.db, nil, queriesByName, key(setting.Domain.Prefix())) {
		if d, ok := domains.FromQuery(&q.PreparedQuery); ok {
			list = append(list, d)
		}
	}
	return list
}
