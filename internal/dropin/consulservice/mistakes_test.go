package consulservice

import (
	"strings"
	"testing"

	"berth"
)

func TestMistakes(t *testing.T) {
	type service = berth.ServiceDefinition
	checked := func(port int, target berth.CheckTarget) service {
		return service{Name: "nas", Port: port, Check: &berth.CheckDefinition{CheckTarget: target}}
	}
	for _, c := range []struct {
		def  service
		want string
	}{
		{service{Name: "My_NAS-2", Address: "nas.lan"}, ""},
		{service{Name: "My NAS"}, "such as my-nas"},
		{service{Name: "nas.lan"}, "one of the hosts"},
		{service{Name: strings.Repeat("a", 64)}, "not a label"},
		{service{Name: "nas", Address: "10.0.0.7:80"}, "port separately"},
		{checked(0, berth.CheckTarget{HTTP: "/health?a=b"}), ""},
		{checked(0, berth.CheckTarget{HTTP: "HTTPS://[::1]:5001"}), ""},
		{checked(80, berth.CheckTarget{HTTP: "health"}), "such as /health"},
		{checked(80, berth.CheckTarget{HTTP: "nas.lan:80/health"}), "such as /health"},
		{checked(80, berth.CheckTarget{HTTP: "http:///health"}), "such as /health"},
		{checked(80, berth.CheckTarget{TCP: "true"}), ""},
		{checked(0, berth.CheckTarget{TCP: ":ssh"}), ""},
		{checked(0, berth.CheckTarget{TCP: "true"}), "needs the service's port"},
		{checked(80, berth.CheckTarget{TCP: "80"}), "HOST:PORT"},
		{checked(80, berth.CheckTarget{TCP: "tcp://nas"}), "HOST:PORT"},
		{checked(80, berth.CheckTarget{UDP: "nas"}), "HOST:PORT"},
	} {
		if got := strings.Join(Mistakes(&c.def), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v, %+v: got %q, want %q", c.def, c.def.Check, got, c.want)
		}
	}
}
