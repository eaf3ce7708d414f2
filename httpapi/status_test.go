package httpapi_test

import (
	"testing"

	"berth/httpapi"
)

type staleStore struct{ httpapi.Store }

func (staleStore) Problems() []string { return []string{"stale"} }

func TestStatus_Health(t *testing.T) {
	newHarness(t).want("GET", "/v1/status/health", "", 200, `{"Problems":[]}`)
	stale := newHarness(t, func(c *httpapi.Config) { c.Store = staleStore{c.Store} })
	stale.want("GET", "/v1/status/health", "", 200, `{"Problems":["stale"]}`)
}
