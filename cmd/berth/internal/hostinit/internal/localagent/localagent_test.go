package localagent

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/client"
	"berth/internal/join/enroll"
	"berth/internal/testkit/testutil"
)

func responding(f http.HandlerFunc) Agent { return Agent{Admin: client.InProcess(f)} }

func TestHasLeader_OnlyOnAServer(t *testing.T) {
	statuses := map[string]bool{`{"HasLeader":true,"Server":true}`: true, `{"HasLeader":true}`: false, `{"Server":true}`: false}
	for status, want := range statuses {
		a := responding(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, status) })
		testutil.Equal(t, a.HasLeader(t.Context()), want)
	}
	testutil.Equal(t, In(t.TempDir()).HasLeader(t.Context()), false)
}

func TestLeave_WaitsForAnAgentThatStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for delay, want := range map[time.Duration]bool{time.Second: true, time.Hour: false} {
			ready := time.Now().Add(delay)
			a := responding(func(_ http.ResponseWriter, r *http.Request) {
				if time.Now().Before(ready) || r.URL.Path != enroll.PathLeave {
					panic(http.ErrAbortHandler)
				}
			})
			testutil.Equal(t, a.Leave(t.Context()), want)
		}
	})
}

func TestRefusal(t *testing.T) {
	for status, want := range map[int]string{http.StatusNotFound: ErrOlder.Error(), http.StatusConflict: "the reason"} {
		_, err := responding(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "the reason", status) }).Status(t.Context())
		testutil.Equal(t, fmt.Sprint(Refusal(err)), want)
	}
}
