package daemon

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator"
)

func TestEngineName_OutlastsAServerError(t *testing.T) {
	for status, want := range map[int]string{500: "host-e3b0c4", 502: "host-e3b0c4", 403: ""} {
		var failed atomic.Bool
		engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/info") && !failed.Swap(true) {
				w.WriteHeader(status)
			}
			_, _ = fmt.Fprint(w, `{"Name": "host"}`)
		}))
		defer engine.Close()
		env := map[string]string{"DOCKER_HOST": "tcp://" + engine.Listener.Addr().String()}
		name, err := engineName(t.Context(), registrator.Config{Getenv: func(key string) string { return env[key] }})
		testutil.NoError(t, err)
		testutil.Equal(t, name, want)
	}
}
