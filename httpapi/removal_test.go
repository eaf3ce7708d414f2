package httpapi_test

import (
	"context"

	"berth/internal/join/removal"
)

type removesAny struct{}

func (removesAny) Plan(_ context.Context, datacenter, node string) (removal.Plan, error) {
	return removal.Plan{Node: node, Datacenter: datacenter}, nil
}

func (r removesAny) Remove(ctx context.Context, datacenter, node string) (removal.Plan, error) {
	return r.Plan(ctx, datacenter, node)
}

func (removesAny) PlanClients(_ context.Context, datacenter string, which removal.Clients) (removal.Plan, error) {
	return removal.Plan{Hosts: which.Nodes, Datacenter: datacenter}, nil
}

func (r removesAny) RemoveClients(ctx context.Context, datacenter string, which removal.Clients) (removal.Plan, error) {
	return r.PlanClients(ctx, datacenter, which)
}
