package daemon

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestDebugConfig(t *testing.T) {
	const key = "MDEyMzQ1Njc4OTAxMjM0NQ=="
	all := debugConfig(loaded(t, "{dns_config: {node_ttl: 5s}, encrypt: '"+key+"'}"), "id")
	testutil.Equal(t, []any{all["DNSNodeTTL"], all["NodeID"]}, []any{"5s", "id"})
	testutil.Equal(t, strings.Contains(fmt.Sprint(all), key), false)
	for _, field := range slices.Concat(debugSameName, slices.Collect(maps.Keys(debugRenamed))) {
		var v any = all
		for name := range strings.SplitSeq(field, ".") {
			v = v.(map[string]any)[name]
		}
		if v == nil {
			t.Errorf("%s has no config key", field)
		}
	}
	for text, want := range map[string]any{"{}": 8600, "ports: {dns: 53}": 53, "ports: {dns: -1}": -1} {
		testutil.Equal(t, debugConfig(loaded(t, text), "id")["DNSPort"], want)
	}
}
