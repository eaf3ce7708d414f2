package diagapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestQualifyNames(t *testing.T) {
	for projects, want := range map[string]string{"blog cloud": "[blog-app cloud-app]", "blog blog": "[app app]"} {
		var hosts []*hostContainers
		for project := range strings.FieldsSeq(projects) {
			naming := &berth.Naming{Name: "app", Project: project, Qualified: &berth.Naming{Name: project + "-app"}}
			text, err := json.Marshal(map[string]any{"Naming": naming, "Later": true})
			testutil.NoError(t, err)
			hosts = append(hosts, &hostContainers{Containers: []json.RawMessage{text, []byte(`{"Name":"labelled"}`)}})
		}
		qualifyNames(hosts)
		var names []string
		for _, h := range hosts {
			var report struct {
				Naming berth.Naming
				Later  bool
			}
			testutil.NoError(t, json.Unmarshal(h.Containers[0], &report))
			testutil.Equal(t, report.Later, true)
			names = append(names, report.Naming.Name)
		}
		testutil.Equal(t, fmt.Sprint(names), want)
	}
}
