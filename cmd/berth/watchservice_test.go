package main

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"berth/daemon/options"
	"berth/internal/testkit/testutil"
)

func TestLive_WatchOfAnAgentService(t *testing.T) {
	t.Parallel()
	a := startLive(t, "-dev")
	a.want("services", "register", "-name", "web", "-port", "1")
	w, err := options.ParseWatch(map[string]any{
		"type": "agent_service", "service_id": "web", "args": []any{"x"},
	})
	testutil.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var ports []int
	a.client().Watch(w.Type, w.Params).Follow(ctx, func(_ uint64, result json.RawMessage) {
		var service struct{ Port int }
		testutil.NoError(t, json.Unmarshal(result, &service))
		if ports = append(ports, service.Port); len(ports) == 2 {
			cancel()
		}
		a.want("services", "register", "-name", "web", "-port", "2")
	}, func(err error) { t.Error(err) })
	testutil.Equal(t, ports, []int{1, 2})
}
