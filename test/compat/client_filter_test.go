package compat

import (
	"testing"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/api/watch"

	"berth/internal/testkit/testutil"
)

// threeRacks runs a server with the service cache in racks 1 and 2, and the service mail in rack 3.
func threeRacks(t *testing.T) *agent {
	t.Helper()
	a := dev(t)
	registerExternal(t, a, "ext1", "10.0.0.1", "cache", "passing", "ssd")
	registerExternal(t, a, "ext2", "10.0.0.2", "cache", "warning", "ssd", "large")
	registerExternal(t, a, "ext3", "10.0.0.3", "mail", "warning")
	return a
}

// nodesIn returns the node of each entry of a list. Of a map of services it returns the names.
func nodesIn(list any) (names []string) {
	switch list := list.(type) {
	case []*api.Node:
		for _, node := range list {
			names = append(names, node.Node)
		}
	case []*api.CatalogService:
		for _, instance := range list {
			names = append(names, instance.Node)
		}
	case []*api.ServiceEntry:
		for _, entry := range list {
			names = append(names, entry.Node.Node)
		}
	case []*api.HealthCheck:
		return nodesIn(api.HealthChecks(list))
	case api.HealthChecks:
		for _, check := range list {
			names = append(names, check.Node)
		}
	case map[string][]string:
		for service := range list {
			names = append(names, service)
		}
	}
	return names
}

func TestFilters_OnEveryList(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := threeRacks(t)
	catalog, health, ext2 := a.Catalog(), a.Health(), []string{"ext2"}
	rack2 := map[string]string{"rack": "2"}
	filter := func(expression string) *api.QueryOptions { return &api.QueryOptions{Filter: expression} }
	for name, options := range map[string]func(string) *api.QueryOptions{
		"expression": filter,
		"cached":     func(e string) *api.QueryOptions { return &api.QueryOptions{Filter: e, UseCache: true} },
		"node meta":  func(string) *api.QueryOptions { return &api.QueryOptions{NodeMeta: rack2} },
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, nodesIn(must(catalog.Nodes(options(`Meta.rack == "2"`)))(t)), ext2)
			equal(t, nodesIn(must(catalog.Services(options(`NodeMeta.rack == "2"`)))(t)), []string{"cache"})
			equal(t, nodesIn(must(catalog.Service("cache", "", options("large in ServiceTags")))(t)), ext2)
			equal(t, nodesIn(must(health.Service("cache", "", false, options("Service.Meta.on == ext2")))(t)), ext2)
			equal(t, nodesIn(must(health.Checks("cache", options("Status != passing")))(t)), ext2)
			equal(t, nodesIn(must(health.State("warning", options("ServiceName == cache")))(t)), ext2)
		})
	}
	equal(t, nodesIn(must(health.Node("ext2", filter("Status == warning")))(t)), ext2)
	equal(t, len(must(catalog.Node("ext1", filter("large in Tags")))(t).Services), 0)
	equal(t, len(must(catalog.Node("ext2", filter("large in Tags")))(t).Services), 1)
}

func TestFilters_InWatchPlans(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := threeRacks(t)
	for _, x := range []struct {
		want   string
		params map[string]any
	}{
		{"mail", map[string]any{"type": "services", "filter": "ServiceMeta.on == ext3"}},
		{"ext3", map[string]any{"type": "nodes", "filter": `Meta.rack == "3"`}},
		{"ext1", map[string]any{"type": "service", "service": "cache", "filter": "large not in Service.Tags"}},
		{"ext2", map[string]any{"type": "service", "service": "cache", "tag": []string{"ssd", "large"}}},
		{"ext1", map[string]any{"type": "checks", "service": "cache", "filter": "Status == passing"}},
		{"ext3", map[string]any{"type": "checks", "state": "warning", "filter": "ServiceName == mail"}},
	} {
		plan, err := watch.Parse(x.params)
		noError(t, err)
		var got []string
		plan.Handler = func(_ uint64, list any) {
			got = nodesIn(list)
			plan.Stop()
		}
		noError(t, plan.Run(a.addr()))
		equal(t, got, []string{x.want})
	}
}
