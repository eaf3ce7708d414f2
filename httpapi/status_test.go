package httpapi_test

import (
	"testing"

	"berth/httpapi"
	"berth/internal/problems"
)

type staleStore struct{ httpapi.Store }

func (staleStore) Problems() []string { return []string{"stale"} }

func TestStatus_Health(t *testing.T) {
	newHarness(t).want("GET", "/v1/status/health", "", 200, `{"Problems":[]}`)
	stale := newHarness(t, func(c *httpapi.Config) { c.Store = staleStore{c.Store} })
	stale.want("GET", "/v1/status/health", "", 200, `{"Problems":["stale"]}`)
}

func TestStatus_Health_SelectsAKind(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) {
		c.Findings = func() []problems.Finding {
			return []problems.Finding{
				{Kind: problems.KindPort53, Why: "taken", Remedy: "Free it."},
				{Kind: problems.KindNetworksUnknown, Why: "not port 53"},
				{Kind: problems.KindDockerDenied, Why: "denied"},
			}
		}
	})
	h.want("GET", "/v1/status/health?kind=port-53", "", 200, `{"Problems":["denied"],"Warnings":["taken. Free it."]}`)
}
