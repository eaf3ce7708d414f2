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
