package labels

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/choice"
	"berth/internal/serviceurl"
	"berth/internal/testkit/testutil"
)

// explainElsewhere returns the advice that another host gives for the container.
func (tc reachCase) explainElsewhere(t *testing.T) serviceurl.Report {
	def := tc.read(t, nil).Instances[0].Definition
	entry := &berth.HealthEntry{Node: &berth.Node{Name: "worker"}, Service: &berth.ServiceInstance{
		Node: "worker", Address: def.Address, Port: def.Port, TaggedAddresses: def.TaggedAddresses, Meta: def.Meta,
	}}
	return serviceurl.Explain(serviceurl.Input{
		Name: "web", Node: "manager", Situation: choice.Situation{Entries: []*berth.HealthEntry{entry}},
		OnNode: func(string) []*berth.ServiceInstance { return nil },
		Way: func(networks string, s *berth.ServiceInstance, portKnown bool) berth.Way {
			return berth.Asker{Node: "manager", Networks: networks}.Way(s, portKnown)
		},
	})
}

func TestSwarmAdviceOnAnotherHost(t *testing.T) {
	const mesh, over = "network ingress 10.0.0.5\n", "network over 10.0.1.5\n"
	worker := &Task{Ingress: []IngressPort{{Port{Number: 8080}, 7003}}}
	for name, tc := range map[string]reachCase{ // want has the URL of each group of clients
		"ingress":     {container: mesh + over, task: worker, want: "http://web:8080,http://web:7003", says: "IPVS"},
		"no overlay":  {container: mesh, task: worker, want: "web:7003", says: "routing mesh"},
		"random port": {container: over + "publish 32768>8080", want: "http://web:8080,", says: "the program"},
		"bridge":      {container: inApp + "publish 32768>8080", want: "", says: "the program"},
	} {
		t.Run(name, func(t *testing.T) {
			r := tc.explainElsewhere(t)
			if cause := r.Instances[0].Routes[0].Refused; !strings.Contains(cause, tc.says) {
				t.Errorf("no %q in %q", tc.says, cause)
			}
			var urls []string
			for _, c := range r.Clients {
				urls = append(urls, c.URL)
			}
			testutil.Equal(t, strings.Join(urls, ","), tc.want)
		})
	}
}
