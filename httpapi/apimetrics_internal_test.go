package httpapi

import (
	"testing"

	"github.com/hashicorp/go-metrics"

	"berth/internal/testkit/testutil"
)

// The label is the endpoint's path: names in paths and unknown methods create no further series.
func TestAPISamples_Labels(t *testing.T) {
	point, _ := newTable(endpoints()).find("/v1/kv/some/secret")
	for method, want := range map[string]string{"GET": "GET", "PUT": "PUT", "BREW": "other"} {
		testutil.Equal(t, point.samples.labels(method), []metrics.Label{{Name: "method", Value: want}, {Name: "path", Value: "v1_kv_"}})
	}
}
