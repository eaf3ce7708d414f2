package registrator

import (
	"strings"
	"testing"
	"time"

	"berth"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// web is a running container whose port 80/tcp is published at a port of the host; keys are labels as "key=value".
func web(name string, hostPort int, keys ...string) *engine.Container {
	c := &engine.Container{State: engine.State{Running: true, Started: time.Unix(1, 0)}}
	c.ID, c.Name, c.Image, c.Started = name+strings.Repeat("0", 64-len(name)), name, name, "T"
	c.Ports = map[labels.Port][]labels.Socket{{Number: 80, Proto: "tcp"}: {{Port: labels.Port{Number: hostPort, Proto: "tcp"}}}}
	c.Labels = map[string]string{}
	for _, l := range keys {
		k, v, _ := strings.Cut(l, "=")
		c.Labels[k] = v
	}
	return c
}

// inspect gives r the result of an inspect.
func inspect(r *Registrator, c *engine.Container) *record {
	r.state.inspects.inflight[c.ID] = 1
	r.state.applyResult(&result{id: c.ID, seq: 1, c: c}, time.Now())
	return r.state.records[c.ID]
}

func desired(s *state) []berth.ServiceDefinition {
	set, _ := s.election.Elect(s.records.claimants(), nil, s.synced, time.Now())
	return set
}

func TestHostile_DrainIsBounded(t *testing.T) {
	r := testRegistrator(t, nil)
	if d := r.state.drainTime(inspect(r, web("c", 1000, "SERVICE_DRAIN=100000h")).lifetime()); d != time.Hour {
		t.Errorf("drain %v", d)
	}
}

// A label cannot replace the instance of another container, whose ID contains its name.
func TestHostile_IDOfAnotherContainer(t *testing.T) {
	r := testRegistrator(t, nil)
	inspect(r, web("victim", 1000))
	later := web("thief", 1001, "SERVICE_ID=host:victim:80")
	later.State.Started = time.Unix(2, 0)
	thief := inspect(r, later)
	set := desired(&r.state)
	if len(set) != 1 || set[0].Name != "victim" {
		t.Fatalf("registered: %+v", set)
	}
	if detail := r.Explain(thief.id)[0].Ports[0].Detail; detail != "container victim has this service ID" {
		t.Errorf("the other container is not reported: %q", detail)
	}
}

// A service ID that ends in the number of another service's check must not replace that check.
func TestHostile_CheckIDsDoNotMeet(t *testing.T) {
	r := testRegistrator(t, nil)
	inspect(r, web("victim", 1000, "SERVICE_CHECK_TCP=1", "SERVICE_CHECK_2_HTTP=/x"))
	inspect(r, web("thief", 1001, "SERVICE_ID=host:victim:80:2", "SERVICE_CHECK_TCP=1"))
	seen := map[string]string{}
	for _, d := range desired(&r.state) {
		for _, c := range d.Checks {
			if seen[c.ID] != "" {
				t.Errorf("check %s is of %s and of %s", c.ID, seen[c.ID], d.ID)
			}
			seen[c.ID] = d.ID
		}
	}
	if seen["service:host:victim:80:2"] != "host:victim:80" {
		t.Errorf("checks: %v", seen)
	}
}
