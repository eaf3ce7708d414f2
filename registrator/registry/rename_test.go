package registry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"sync"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// flakyAgent keeps services and their drains, and fails one write.
type flakyAgent struct {
	mu       sync.Mutex // guards the rest
	services map[string]registration
	drains   map[string]string // service ID -> reason
	failIn   int               // counts down to the write that fails
	fault    string
}

func (a *flakyAgent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.Method == http.MethodGet {
		_ = json.NewEncoder(w).Encode(a.read(path.Base(r.URL.Path)))
		return
	}
	a.failIn--
	switch {
	case a.failIn != 0:
		a.write(r)
	case a.fault == "status 500":
		w.WriteHeader(http.StatusInternalServerError)
	case a.fault == "lost response":
		a.write(r)
		fallthrough
	default:
		panic(http.ErrAbortHandler)
	}
}

func (a *flakyAgent) read(what string) any {
	if what == "services" {
		return a.services
	}
	checks := map[string]berth.Check{}
	for id, reason := range a.drains {
		checks[berth.ServiceMaintenancePrefix+id] = berth.Check{ServiceID: id, Notes: reason}
	}
	return checks
}

func (a *flakyAgent) write(r *http.Request) {
	switch route, id := path.Split(r.URL.Path); path.Base(route) {
	case "maintenance":
		a.drains[id] = r.FormValue("reason")
	case "deregister":
		delete(a.services, id)
		delete(a.drains, id)
	default:
		var service registration
		_ = json.NewDecoder(r.Body).Decode(&service)
		a.services[service.ID] = service
	}
}

func TestRename_DrainSurvivesAFailedRequest(t *testing.T) {
	named := func(container, name string) berth.ServiceDefinition {
		meta := map[string]string{berth.MetaContainer: container}
		return berth.ServiceDefinition{ID: "docker1:" + name + ":80", Name: "web", Meta: meta}
	}
	type services = []berth.ServiceDefinition
	for what, steps := range map[string][]services{
		"renamed":       {{named("c1", "old")}},
		"renamed twice": {{named("c1", "tmp")}, {named("c1", "old")}},
		"name reused":   {{named("c2", "web"), named("c1", "old")}},
	} {
		for _, fault := range []string{"status 500", "lost request", "lost response"} {
			for write := 1; write <= 4; write++ {
				t.Run(fmt.Sprintf("%s, %s at write %d", what, fault, write), func(t *testing.T) {
					agent := &flakyAgent{services: map[string]registration{}, failIn: 1 + write, fault: fault,
						drains: map[string]string{"docker1:web:80": "upgrade"}}
					s, _ := sinkAt(t, agent.ServeHTTP)
					for _, desired := range append([]services{{named("c1", "web")}}, steps...) {
						testutil.NoError(t, s.Replace("", desired))
						_ = s.Compare(t.Context(), false) // one of these fails
					}
					testutil.NoError(t, s.Compare(t.Context(), false))
					testutil.Equal(t, agent.takeDrains(), map[string]string{"docker1:old:80": "upgrade"})
					testutil.NoError(t, s.Compare(t.Context(), false))
					testutil.Equal(t, agent.takeDrains(), map[string]string{})
				})
			}
		}
	}
}

// takeDrains ends all drains, as an operator would, and returns them.
func (a *flakyAgent) takeDrains() map[string]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	drains := a.drains
	a.drains = map[string]string{}
	return drains
}
