package claims

import (
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator/labels"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// claimant runs since so many minutes after noon, and wants a service ID that has one HTTP check.
func claimant(name, id string, minute time.Duration) Container {
	check := &berth.CheckDefinition{ID: "service:" + id}
	check.HTTP = "http://192.0.2.1/"
	return Container{ID: name, Name: name, Started: noon.Add(minute * time.Minute), MayServe: true, Defs: []berth.ServiceDefinition{
		{ID: id, Name: name, Meta: map[string]string{berth.MetaOwner: name}, Checks: []*berth.CheckDefinition{check}},
	}}
}

func result(c Container, status string) Results {
	return Results{KeyOf(&c.Defs[0]): {{CheckID: c.Defs[0].Checks[0].ID, Type: berth.CheckHTTP, Status: status}}}
}

func names(defs []berth.ServiceDefinition) (out []string) {
	for _, d := range defs {
		out = append(out, d.Name)
	}
	return out
}

func newElection(duplicates *[]string) *Election {
	return &Election{Node: "host", Duplicate: func(container, id, winner string) {
		*duplicates = append(*duplicates, container+" "+id+" "+winner)
	}}
}

func TestElect_ADeployHandsOverOnceTheNewContainerIsHealthy(t *testing.T) {
	var duplicates []string
	e := newElection(&duplicates)
	old, next := claimant("old", "web", 0), claimant("next", "web", 1)
	both := []Container{old, next}
	e.Elect(both[:1], nil, true, noon)
	testutil.Equal(t, len(e.Contested(both[:1])), 0)
	testutil.Equal(t, len(e.Contested(both)), 2)

	set, waiting := e.Elect(both, result(next, berth.StatusCritical), true, noon)
	testutil.Equal(t, [][]string{names(set), names(waiting)}, [][]string{{"old"}, {"next"}})
	reason, detail, _ := e.Loss("next", &next.Defs[0])
	testutil.Equal(t, reason, labels.ReasonHandover)
	testutil.Equal(t, detail, "container old has this service ID until this one is healthy; its http check is critical")
	testutil.Equal(t, e.Deadline(), noon.Add(startGrace))

	set, _ = e.Elect(both, result(next, berth.StatusPassing), true, noon)
	testutil.Equal(t, names(set), []string{"next"})
	testutil.Equal(t, set[0].Checks[0].Status, berth.StatusPassing) // or the name would be empty until its first result
	testutil.Equal(t, next.Defs[0].Checks[0].Status, "")
	testutil.Equal(t, []bool{e.HasLost("old"), e.HasLost("next")}, []bool{true, false})
	testutil.Equal(t, duplicates, []string(nil))

	late := noon.Add(stopGrace)
	testutil.Equal(t, []bool{e.Expire(noon), e.Expire(late), e.Expire(late)}, []bool{false, true, false})
	e.Elect(both, nil, true, late)
	testutil.Equal(t, duplicates, []string{"old web next"})
}

func TestElect_Order(t *testing.T) {
	with := func(c Container, change func(*Container)) Container { change(&c); return c }
	for name, c := range map[string]struct{ winner, loser Container }{
		"the newest":         {claimant("a", "web", 1), claimant("b", "web", 0)},
		"one that runs":      {claimant("a", "web", 0), with(claimant("b", "web", 1), func(c *Container) { c.MayServe = false })},
		"the higher rank":    {with(claimant("a", "web", 0), func(c *Container) { c.Rank = 1 }), claimant("b", "web", 1)},
		"the name in the ID": {with(claimant("a", "host:a:80", 0), func(c *Container) { c.MayServe = false }), claimant("b", "host:a:80", 1)},
	} {
		for _, order := range [][]Container{{c.winner, c.loser}, {c.loser, c.winner}} {
			if set, _ := newElection(new([]string)).Elect(order, nil, true, noon); len(set) != 1 || set[0].Name != "a" {
				t.Errorf("%s: %v has the ID", name, names(set))
			}
		}
	}
}

func TestElect_TheHolderStaysUntilAllAreInspected(t *testing.T) {
	e := newElection(new([]string))
	both := []Container{claimant("old", "web", 0), claimant("next", "web", 1)}
	e.Elect(both[:1], nil, false, noon)
	set, _ := e.Elect(both, nil, false, noon)
	testutil.Equal(t, names(set), []string{"old"})
	set, _ = e.Elect(both, nil, true, noon)
	testutil.Equal(t, names(set), []string{"next"})
}

func TestElect_NoTwoChecksShareAnID(t *testing.T) {
	a, b := claimant("a", "web", 0), claimant("b", "web:2", 0)
	a.Defs[0].Checks = append(a.Defs[0].Checks, &berth.CheckDefinition{ID: "service:web:2"})
	set, _ := newElection(new([]string)).Elect([]Container{b, a}, nil, true, noon)
	testutil.Equal(t, []string{set[0].Checks[1].ID, set[1].Checks[0].ID}, []string{"service:web:2", "service:web:2@b"})
	testutil.Equal(t, b.Defs[0].Checks[0].ID, "service:web:2")
}

func TestElect_IgnoresCaseAsTheCatalogDoes(t *testing.T) {
	e := newElection(new([]string))
	old, next := claimant("old", "Api", 0), claimant("next", "API", 1)
	all := []Container{old, next, claimant("long", "ſ", 0), claimant("round", "s", 0)}
	e.Elect(all[:1], nil, true, noon)
	set, waiting := e.Elect(all, result(next, berth.StatusCritical), true, noon)
	testutil.Equal(t, [][]string{names(set), names(waiting)}, [][]string{{"old", "round", "long"}, {"next"}})

	set, _ = e.Elect(all, result(next, berth.StatusPassing), true, noon)
	testutil.Equal(t, []string{set[0].ID, set[0].Checks[0].Status}, []string{"API", berth.StatusPassing})
	reason, detail, _ := e.Loss("old", &old.Defs[0])
	testutil.Equal(t, reason, labels.ReasonReplaced)
	testutil.Equal(t, detail, "container next has this service ID; IDs ignore case, so give one of them another SERVICE_ID or container name")
}
