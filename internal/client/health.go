package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/problems"
)

// Health has the calls for the health of instances, the cluster and the agent.
type Health struct{ c *Client }

// Health returns the calls for health.
func (c *Client) Health() Health { return Health{c} }

// Service returns the instances of a service with their nodes and checks.
func (h Health) Service(ctx context.Context, service string, q CatalogQuery) ([]*berth.HealthEntry, error) {
	list, err := get[[]*berth.HealthEntry](ctx, h.c, "/v1/health/service/"+Segment(service), q.values())
	incomplete := func(e *berth.HealthEntry) bool {
		return e == nil || e.Node == nil || e.Service == nil || slices.Contains(e.Checks, nil)
	}
	if slices.ContainsFunc(list, incomplete) {
		return nil, errIncompleteEntry
	}
	return list, err
}

var errIncompleteEntry = errors.New("the response has an incomplete instance: check that the address is that of an agent")

// Checks returns the checks that have a status.
func (h Health) Checks(ctx context.Context, status string, q CatalogQuery) ([]berth.Check, error) {
	return get[[]berth.Check](ctx, h.c, "/v1/health/state/"+Segment(status), q.values())
}

// Undrained returns which agents still answer with which instances of a service.
func (h Health) Undrained(ctx context.Context, service string) (apitypes.Undrained, error) {
	return get[apitypes.Undrained](ctx, h.c, "/v1/health/undrained/"+Segment(service), nil)
}

// Problems returns the datacenter's open problems. partial reports that the token may not read everything.
func (h Health) Problems(ctx context.Context) (list []problems.Problem, partial bool, err error) {
	return h.problems(ctx, "/v1/health/problems", Query("advice", "true"))
}

// Dismissed is like Problems for the dismissed warnings.
func (h Health) Dismissed(ctx context.Context) (list []problems.Problem, partial bool, err error) {
	return h.problems(ctx, "/v1/health/dismissed", nil)
}

func (h Health) problems(ctx context.Context, path string, q url.Values) (list []problems.Problem, partial bool, err error) {
	resp, err := h.c.Open(ctx, http.MethodGet, path, q, nil)
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = resp.Body.Close() }()
	err = json.NewDecoder(resp.Body).Decode(&list)
	return list, resp.Header.Get("X-Consul-Results-Filtered-By-ACLs") != "", err
}

// Dismiss closes a problem that is Dismissible.
func (h Health) Dismiss(ctx context.Context, p problems.Problem) error {
	return h.c.Call(ctx, http.MethodDelete, "/v1/health/problem/"+Segment(p.ID), Query("host", p.Node), nil, nil)
}

// Undismiss ends the dismissal of a warning.
func (h Health) Undismiss(ctx context.Context, id string) error {
	return h.c.Call(ctx, http.MethodDelete, "/v1/health/dismissed/"+Segment(id), nil, nil, nil)
}

// Process returns what is wrong with the agent or registrator itself. A kind that is not empty selects one kind.
func (h Health) Process(ctx context.Context, kind problems.Kind) (apitypes.ProcessHealth, error) {
	return get[apitypes.ProcessHealth](ctx, h.c, "/v1/status/health", Query("kind", string(kind)))
}

// Leader returns the address of the leader, or "" if there is none.
func (h Health) Leader(ctx context.Context) (string, error) {
	return get[string](ctx, h.c, "/v1/status/leader", nil)
}
