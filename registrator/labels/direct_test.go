package labels

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestDirectNetworks(t *testing.T) {
	ipvlan, routed := Routing{Driver: "ipvlan"}, Routing{Driver: "bridge", Mode4: gatewayRouted}
	const bridge = "\nnetwork bridge 172.17.0.2"
	for name, tc := range map[string]struct {
		routing         Routing
		container, want string
	}{
		"beside a bridge":       {ipvlan, "expose 80" + bridge, "10.0.0.5:80"},
		"-p selects":            {ipvlan, "expose 80\nexpose 81\nwant 1000>80", "10.0.0.5:80"},
		"host ports stay":       {ipvlan, "publish 1000>80\nexpose 81" + bridge, "192.0.2.1:1000"},
		"void binding":          {ipvlan, "publish 1000>80", "10.0.0.5:80"},
		"no port":               {ipvlan, "label SERVICE_PORTLESS=true", "10.0.0.5:0"},
		"internal network":      {Routing{Driver: "macvlan", Internal: true}, "expose 80", ""},
		"routed, IPv6 by NAT":   {routed, "want 1000>80\npublish [::]:1000>80", "10.0.0.5:80"},
		"routed, not published": {routed, "expose 80", ""},
		"routed, old engine":    {routed, "want 1000>80\npublish 127.0.0.1:1000>80", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := parse(t, "network a 10.0.0.5\n"+tc.container)
			c.Networks[0].Routing = tc.routing
			var got []string
			for _, in := range testReader(t, nil).read(c).Instances {
				got = append(got, hostPort(in.Definition.Address, in.Definition.Port))
			}
			testutil.Equal(t, strings.Join(got, " "), tc.want)
		})
	}
}
