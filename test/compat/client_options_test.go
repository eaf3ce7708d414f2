package compat

import (
	"net/http"
	"testing"

	"github.com/hashicorp/consul/api"

	"berth/internal/testkit/testutil"
)

func TestPreparedQuery_TemplateDropsEmptyTags(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	queries := threeRacks(t).PreparedQuery()
	_, _, err := queries.Create(&api.PreparedQueryDefinition{
		Name:     "cache-",
		Template: api.QueryTemplate{Type: "name_prefix_match", RemoveEmptyTags: true},
		Service:  api.ServiceQuery{Service: "cache", Tags: []string{"${name.suffix}"}},
	}, nil)
	noError(t, err)
	equal(t, len(must(queries.Execute("cache-large", nil))(t).Nodes), 1)
	equal(t, len(must(queries.Execute("cache-", nil))(t).Nodes), 2)
}

func TestSnapshot_HonoursTokenAndDatacenter(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := guarded(t)
	_, _, err := a.Snapshot().Save(&api.QueryOptions{Token: a.token(t, `operator = "read"`)})
	wantStatus(t, err, http.StatusForbidden)
	_, _, err = a.Snapshot().Save(&api.QueryOptions{Datacenter: "moon"})
	wantStatus(t, err, http.StatusInternalServerError)
	snapshot := must(a.Snapshot().Save(&api.QueryOptions{AllowStale: true}))(t)
	noError(t, a.Snapshot().Restore(&api.WriteOptions{Datacenter: "dc1"}, snapshot))
	noError(t, snapshot.Close())
}
