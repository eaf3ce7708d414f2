package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

var errCannotWait = errors.New("the servers are too old for -wait: upgrade them, or wait a few seconds yourself")

// awaitDropped waits until no live agent of the datacenter answers with one of the drained instances.
func (c *drainCommand) awaitDropped(e *env, drained []*berth.HealthEntry) int {
	for began := time.Now(); ; {
		pending, failed, err := stillInUse(e, drained)
		switch {
		case errors.Is(err, errCannotWait):
			return e.errorf("Error: %v", err)
		case err != nil: // a server may be restarting
			pending = []string{err.Error()}
		case len(pending) == 0:
			if len(failed) > 0 {
				e.errorf("Warning: gossip has marked %s failed. Proxies and clients there may still use the instances.",
					problems.Names(failed))
			}
			e.printf("No live agent answers with the drained instances any more")
			return 0
		}
		if c.timeout > 0 && time.Since(began) >= c.timeout || backoff.Sleep(e.ctx, waitPoll) != nil {
			e.errorf("Error: the drain stays, but after %v clients may still get these instances:",
				time.Since(began).Round(waitPoll))
			for _, line := range pending {
				e.errorf("  %s", plain.Line(line))
			}
			e.errorf("`berth doctor` says what is wrong with these agents.")
			return 1
		}
	}
}

// stillInUse says which agents may still answer with one of the instances, and which were not asked.
func stillInUse(e *env, instances []*berth.HealthEntry) (pending, failed []string, err error) {
	services := plain.Each(instances, func(x *berth.HealthEntry) string { return strings.ToLower(x.Service.Name) })
	slices.Sort(services)
	for _, service := range slices.Compact(services) {
		var undrained struct {
			Instances []struct {
				Node, ServiceID string
				Agents          []string
			}
			Silent, Failed []string
		}
		err := e.agent.Get(e.ctx, "/v1/health/undrained/"+client.Segment(service), nil, &undrained)
		if client.HasStatus(err, http.StatusNotFound) {
			return nil, nil, errCannotWait
		} else if err != nil {
			return nil, nil, err
		}
		failed = undrained.Failed
		for _, in := range undrained.Instances {
			same := func(x *berth.HealthEntry) bool { return x.Node.Name == in.Node && x.Service.ID == in.ServiceID }
			if i := slices.IndexFunc(instances, same); i >= 0 {
				pending = append(pending, fmt.Sprintf("%s: still given out by %s", place(instances[i]), problems.Names(in.Agents)))
			}
		}
		if len(undrained.Silent) > 0 {
			pending = append(pending, fmt.Sprintf("%s: no response from %s", service, problems.Names(undrained.Silent)))
		}
	}
	return pending, failed, nil
}
