package state

import (
	"berth"
	"berth/internal/domains"
	"berth/internal/setting"
)

// Settings returns the stored settings of a kind. The caller must not change them.
func (v View) Settings(kind setting.Kind) (list []*berth.PreparedQuery) {
	for q := range each[preparedQuery](v.r.db, nil, queriesByName, key(kind.Prefix())) {
		if kind.Is(&q.PreparedQuery) {
			list = append(list, &q.PreparedQuery)
		}
	}
	return list
}

// Domains returns the domains that `berth domain` has added.
func (v View) Domains() (list []domains.Domain) {
	for _, q := range v.Settings(setting.Domain) {
		list = append(list, domains.FromQuery(q))
	}
	return list
}
