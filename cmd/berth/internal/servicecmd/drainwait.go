package servicecmd

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// drainPoll is the pause between two looks at what the agents answer with.
const drainPoll = 100 * time.Millisecond

var errCannotWait = errors.New("the servers are too old for -wait: upgrade them, or wait a few seconds yourself")

// awaitDropped waits until no live agent of the datacenter answers with one of the drained instances.
func (c *drainCommand) awaitDropped(e *cli.Env, drained []*berth.HealthEntry) int {
	for began := time.Now(); ; {
		pending, failed, err := stillInUse(e, drained)
		switch {
		case errors.Is(err, errCannotWait):
			return e.Errorf("Error: %v", err)
		case err != nil: // a server may be restarting
			pending = []string{err.Error()}
		case len(pending) == 0:
			if len(failed) > 0 {
				e.Errorf("Warning: gossip has marked %s failed. Proxies and clients there may still use the instances.",
					problems.Names(failed))
			}
			e.Printf("No live agent answers with the drained instances any more")
			return 0
		}
		if c.timeout > 0 && time.Since(began) >= c.timeout || backoff.Sleep(e.Ctx, drainPoll) != nil {
			e.Errorf("Error: the drain stays, but after %v clients may still get these instances:",
				time.Since(began).Round(drainPoll))
			for _, line := range pending {
				e.Errorf("  %s", plain.Line(line))
			}
			e.Errorf("`berth doctor` says what is wrong with these agents.")
			return 1
		}
	}
}

// stillInUse says which agents may still answer with one of the instances, and which were not asked.
func stillInUse(e *cli.Env, instances []*berth.HealthEntry) (pending, failed []string, err error) {
	services := plain.Each(instances, func(x *berth.HealthEntry) string { return strings.ToLower(x.Service.Name) })
	slices.Sort(services)
	for _, service := range slices.Compact(services) {
		undrained, err := e.Agent.Health().Undrained(e.Ctx, service)
		if client.HasStatus(err, http.StatusNotFound) {
			return nil, nil, errCannotWait
		} else if err != nil {
			return nil, nil, err
		}
		failed = undrained.Failed
		for _, in := range undrained.Instances {
			same := func(x *berth.HealthEntry) bool { return x.Node.Name == in.Node && x.Service.ID == in.ServiceID }
			if i := slices.IndexFunc(instances, same); i >= 0 {
				pending = append(pending, fmt.Sprintf("%s: still given out by %s", inventory.Shown(e, instances[i]), problems.Names(in.Agents)))
			}
		}
		if len(undrained.Silent) > 0 {
			pending = append(pending, fmt.Sprintf("%s: no response from %s", service, problems.Names(undrained.Silent)))
		}
	}
	return pending, failed, nil
}
