package diagapi

import (
	"cmp"
	"encoding/json"

	"berth"
)

// qualifyNames keeps Compose projects on different hosts from being offered one name, which would mix their clients.
func qualifyNames(hosts []*hostContainers) {
	namings := map[*json.RawMessage]*berth.Naming{}
	first, shared := map[string]*berth.Naming{}, map[string]bool{}
	for _, h := range hosts {
		for i, text := range h.Containers {
			var report struct{ Naming *berth.Naming }
			if json.Unmarshal(text, &report) != nil || report.Naming == nil {
				continue
			}
			n := report.Naming
			namings[&h.Containers[i]], first[n.Name] = n, cmp.Or(first[n.Name], n)
			shared[n.Name] = shared[n.Name] || first[n.Name].Project != n.Project
		}
	}
	for text, n := range namings {
		var members map[string]any // also those that only a later version knows
		if shared[n.Name] && n.Qualified != nil && json.Unmarshal(*text, &members) == nil {
			members["Naming"], members["Try"] = n.Qualified, "SERVICE_NAME="+n.Qualified.Name
			*text, _ = json.Marshal(members) // it came from JSON
		}
	}
}
