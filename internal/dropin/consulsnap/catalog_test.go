package consulsnap

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestRead_TakesTheDefaultPortAndNamesDroppedFields(t *testing.T) {
	type row = map[string]any
	s, err := Read(strings.NewReader(header + "\x00" + encode(t, row{"Node": "n", "Service": row{
		"ID": "web", "Service": "web", "Port": 0, "Future": 1, "Connect": row{"Native": true},
		"Proxy": row{"Mode": "", "Expose": row{"Checks": false, "Paths": nil}}, "Namespace": "default",
		"Ports": []row{{"Name": "admin", "Port": 81}, {"Name": "http", "Port": 80, "Default": true}},
	}})))
	testutil.NoError(t, err)
	testutil.Equal(t, s.Nodes[0].Services[0].Port, 80)
	testutil.Equal(t, s.LeftOut, Findings{
		{"fields of service instances", 1, []string{"n/web: Connect, Future, Ports (admin=81)"}},
	})
}
