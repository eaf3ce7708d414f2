package peersync

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store/command"
	"berth/store/state"
)

func container(id string) *berth.ServiceInstance {
	return &berth.ServiceInstance{ID: id, Name: "web", Meta: map[string]string{berth.MetaSource: berth.SourceDocker}}
}

// replicaWith has a container on each of the nodes a and b.
func replicaWith(t testing.TB) *state.Store {
	s := state.New(nil)
	tx := s.Begin()
	for _, node := range []string{"a", "b"} {
		r := &berth.Registration{Node: node, Address: "10.0.0.1", Service: container("stored-" + node)}
		testutil.Equal(t, tx.Catalog(1, 0, []berth.CatalogOp{{Register: r}}), []error(nil))
	}
	tx.Commit(1)
	return s
}

func webOf(replica *state.Store, s *source) []*berth.HealthEntry {
	o, _ := replica.Overlay(s.nodeContent())
	return o.View().Service("web")
}

func TestSource_AStartingAgentTakesNoContainerAway(t *testing.T) {
	replica, s := replicaWith(t), &source{node: &berth.Node{Name: "a"}}
	for _, step := range []struct {
		said content
		want []string
	}{
		{content{Version: "1", Partial: true}, []string{"stored-a", "stored-b"}},
		{content{Version: "2", Services: []*berth.ServiceInstance{container("new")}}, []string{"new", "stored-b"}},
		{content{Version: "3", Partial: true}, []string{"new", "stored-b"}},
		{content{Version: "4"}, []string{"stored-b"}},
	} {
		s.take(report{content: &step.said}, replica.Read(), 1)
		testutil.Equal(t, plain.Each(webOf(replica, s), func(e *berth.HealthEntry) string { return e.Service.ID }), step.want)
	}
}

// A host must not extend its own hold, whatever its clock says.
func TestSource_DatesACriticalCheckOnce(t *testing.T) {
	replica, s := replicaWith(t), &source{node: &berth.Node{Name: "a"}}
	for now, version := range []string{"1", "2"} {
		check := &berth.Check{CheckID: "http", Name: "http", ServiceID: "new", Status: berth.StatusCritical, CriticalSince: 99}
		said := &content{Version: version, Services: []*berth.ServiceInstance{container("new")}, Checks: []*berth.Check{check}}
		s.take(report{content: said}, replica.Read(), int64(7+now))
		checks := webOf(replica, s)[0].Checks
		testutil.Equal(t, checks[len(checks)-1].CriticalSince, int64(7))
	}
}

func FuzzContent(f *testing.F) {
	seed, err := new(command.Encoder).Borrow(&content{
		Version: "1", Services: []*berth.ServiceInstance{nil, container("stored-b")},
		Checks: []*berth.Check{nil, {Node: "b", CheckID: "http", ServiceID: "stored-b"}},
	})
	testutil.NoError(f, err)
	f.Add(seed)
	replica := replicaWith(f)
	f.Fuzz(func(t *testing.T, body []byte) {
		var said report
		s := &source{node: &berth.Node{Name: "a"}}
		if new(command.Decoder).Value(body, &said.content) != nil || said.content == nil {
			return
		}
		s.take(said, replica.Read(), 1)
		o, _ := replica.Overlay(s.nodeContent())
		testutil.Equal(t, o.Read().NodeNamed("b"), replica.Read().NodeNamed("b"))
		_, nodes := o.Read().Nodes(nil)
		testutil.Equal(t, len(nodes), 2)
	})
}
