package problems

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestAddProject_NeedsAnUnguardedClientAndAnotherService(t *testing.T) {
	container := func(name string, dns ...string) ComposeContainer {
		return ComposeContainer{Name: name, Names: []string{name}, DNS: dns}
	}
	for name, c := range map[string]struct {
		running    []ComposeContainer
		registered string
		want       []string
	}{
		"both":                   {[]ComposeContainer{container("db"), container("web"), container("job")}, "db", []string{"web db"}},
		"no such service":        {[]ComposeContainer{container("db"), container("web")}, "pay", nil},
		"only its own container": {[]ComposeContainer{container("db"), container("web", "berth")}, "db", nil},
		"two names":              {[]ComposeContainer{container("web")}, "db job", []string{"web db", "web job"}},
		"nothing runs":           {nil, "db", nil},
	} {
		t.Run(name, func(t *testing.T) {
			var r Report
			r.AddProject("n1", ComposeProject{"blog", []string{"db", "job", "web"}, c.running}, NameGuard{
				Unguarded: func(c ComposeContainer) (string, string) {
					if c.DNS != nil {
						return "", ""
					}
					return "is unguarded", "Guard it."
				},
				OtherService: func(name, _ string) string {
					if strings.Contains(c.registered, name) {
						return name
					}
					return ""
				},
			})
			var got []string
			for _, p := range r.Problems {
				got = append(got, p.Container+" "+p.Service)
			}
			testutil.Equal(t, got, c.want)
		})
	}
}
