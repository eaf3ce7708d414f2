package hostclaims

import (
	"log/slog"
	"testing"

	"berth"
	"berth/internal/domains"
	"berth/internal/testkit/testutil"
)

// oneDevice is an agent with one service that has Hosts.
type oneDevice struct {
	noDefinitions
	def berth.ServiceDefinition
}

func (d *oneDevice) ServicesToReview([]string, bool) []berth.ServiceDefinition {
	return []berth.ServiceDefinition{d.def}
}

func (d *oneDevice) Grant(_ string, meta map[string]string) { d.def.Meta = meta }

func TestGiveWay_ASavedGrant(t *testing.T) {
	for title, x := range map[string]struct {
		hosts []string
		known bool
		want  string
	}{
		"holds while the domains are unknown": {hosts: []string{"nas.example.com"}, want: "nas.example.com."},
		"the domain has gone meanwhile":       {hosts: []string{"nas.example.com"}, known: true},
		"the service has other hosts now":     {hosts: []string{"disk.example.com"}},
	} {
		t.Run(title, func(t *testing.T) {
			device := &oneDevice{def: berth.ServiceDefinition{
				ID: "nas", Name: "nas", Hosts: x.hosts, Meta: map[string]string{berth.MetaNames: "nas.example.com."},
			}}
			a, err := New(Config{
				Logger: slog.New(slog.DiscardHandler), Node: "a", Definitions: device,
				Catalog: func() Catalog { return &cluster{t: t} },
				Domains: func() ([]domains.Domain, bool) { return nil, x.known },
				Replace: func(string, []berth.ServiceDefinition) error { return nil },
			})
			testutil.NoError(t, err)
			testutil.NoError(t, a.Replace(berth.SourceDocker, nil))
			testutil.Equal(t, device.def.Meta[berth.MetaNames], x.want)
		})
	}
}
