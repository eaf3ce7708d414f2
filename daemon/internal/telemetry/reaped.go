package telemetry

import (
	"strings"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/store/member"
)

// reapedKept ends the alarm in a cluster without a roster, where nothing tells whether a reaped host is still expected.
const reapedKept = 24 * time.Hour

// reapedServices returns the services that left the catalog only because their dead host was reaped, while that host is
// missed. The history has the newest entry first. Every server has it, so an election does not end the alarm.
func reapedServices(history []*berth.HistoryEntry, now problems.Result, hasRoster bool) (list []problems.Service) {
	decided, missed, returned := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, s := range now.Services {
		decided[strings.ToLower(s.Name)] = true
	}
	for _, p := range now.Problems {
		if p.IsAbsence() {
			missed[strings.ToLower(p.Node)] = true
		}
	}
	for _, e := range history {
		node, service := strings.ToLower(e.Node), strings.ToLower(e.Service)
		if e.Kind == berth.KindRegistered {
			returned[node] = true
		}
		if e.Kind != berth.KindDeregistered || decided[service] {
			continue
		}
		decided[service] = true
		expected := missed[node] || !hasRoster && time.Since(e.Time) < reapedKept
		if e.Text == member.ReapedText && expected && !returned[node] {
			list = append(list, problems.Service{Name: e.Service, Down: true})
		}
	}
	return list
}
