package traefikindex

import (
	"testing"

	"berth/internal/testkit/testutil"
)

type snapshot struct {
	index    uint64
	services map[string][]string
}

func (s *snapshot) Synced() bool                     { return s.index > 0 }
func (s *snapshot) Index() uint64                    { return s.index }
func (s *snapshot) ServiceTags() map[string][]string { return s.services }

func TestIndex_FollowsTheCatalog(t *testing.T) {
	var now snapshot
	x := New(func() Catalog { return &now })
	for i, step := range []struct {
		tag                      string
		outdated, defined, known bool
	}{
		{"", false, false, false},
		{"traefik.http.services.login.loadbalancer.server.port=80", true, false, true},
		{"traefik.tcp.middlewares.login.ipallowlist.sourcerange=::1", false, false, true},
		{"traefik.HTTP.middlewares.Login.basicauth.users=a:b", true, true, true},
		{"traefik.http.middlewares.login=a.b", true, false, true},
	} {
		now = snapshot{uint64(i), map[string][]string{"my_app": {step.tag}}}
		outdated := x.outdated()
		defined, known := x.Defines("http.middlewares.login")
		testutil.Equal(t, []any{i, outdated, defined, known}, []any{i, step.outdated, step.defined, step.known})
	}
	implicit, _ := x.Defines("http.services.my-app")
	testutil.Equal(t, implicit, true)
}
