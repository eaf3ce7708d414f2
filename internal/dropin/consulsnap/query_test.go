package consulsnap

import (
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestRead_ReportsQueriesThatWouldNotWork(t *testing.T) {
	type row = map[string]any
	const condition = `${name.suffix == "" ? "x" : "y"}`
	for _, c := range []struct {
		field string
		value any
		want  string
	}{
		{"Service", "${name.suffix}-${match(1)}", "[]"},
		{"Service", condition, "geo: Bad format"},
		{"Near", "${1 + 1}", "geo: Bad format"},
		{"Tags", []string{condition}, "geo: Bad format"},
		{"IgnoreCheckIDs", []string{condition}, "geo: Bad format"},
		{"NodeMeta", row{"a": condition}, "geo: Bad format"},
		{"ServiceMeta", row{"a": condition}, "geo: Bad format"},
		{"Failover", row{"Datacenters": []string{condition}}, "geo: Bad format"},
		{"Failover", row{"Targets": []row{{"Datacenter": condition}}}, "geo: Bad format"},
		{"Failover", row{"Targets": []row{{"Peer": "p"}}}, "to peers"},
	} {
		service := row{"Service": "web"}
		service[c.field] = c.value
		s, err := Read(strings.NewReader(header +
			"\x07" + encode(t, row{"Name": "plain", "Service": row{"Service": condition}}) +
			"\x07" + encode(t, row{"Name": "geo", "Template": row{"Type": "name_prefix_match"}, "Service": service})))
		testutil.NoError(t, err)
		if got := fmt.Sprint(s.Warnings); len(s.Queries) != 2 || !strings.Contains(got, c.want) {
			t.Errorf("%s: %d queries, warnings %s", c.field, len(s.Queries), got)
		}
	}
}
