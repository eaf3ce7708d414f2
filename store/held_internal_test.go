package store

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/internal/membership"
)

// serverless is the role of an agent whose servers are all down.
type serverless struct{ role }

func (serverless) pick(bool, string) (peer, error) { return nil, berth.ErrNoServers }

func TestPass_LimitsTheBodiesThatWaitForAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &router{directory: new(membership.Directory), cfg: &Config{HoldTimeout: time.Second}, role: serverless{}}
		send := func(body string) string {
			w := httptest.NewRecorder()
			r.pass(w, httptest.NewRequest(http.MethodPut, "/v1/kv/k", strings.NewReader(body)), true)
			return w.Body.String()
		}
		var ended atomic.Int32
		var waiting sync.WaitGroup
		large := strings.Repeat("x", maxReplay)
		for range maxHeldBytes / maxReplay {
			waiting.Go(func() { send(large); ended.Add(1) })
		}
		synctest.Wait()
		testutil.Equal(t, ended.Load(), int32(0))

		began := time.Now()
		testutil.Equal(t, send("x"),
			"No known Consul servers, and 16 MiB of requests are waiting already: try again later")
		testutil.Equal(t, time.Since(began), time.Duration(0))

		testutil.Equal(t, send(""), "No known Consul servers") // as a read, it waits
		waiting.Wait()
		testutil.Equal(t, send(large), "No known Consul servers")
	})
}
