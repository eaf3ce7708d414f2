package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"berth/internal/client"
	"berth/internal/host/sidecar"
	"berth/internal/testkit/testutil"
)

// replies has the output of each command line. Any other fails.
type replies map[string]string

func (replies) Has(string) bool { return true }

func (r replies) Run(ctx context.Context, _ string, argv ...string) (string, error) {
	if out, known := r[strings.Join(argv, " ")]; known {
		return out + "\n", ctx.Err()
	}
	return "", errors.New("exit status 1")
}

func TestSystemd_State(t *testing.T) {
	for _, c := range []struct {
		state, restarts, job string
		active, failing      bool
	}{
		{"active", "0", "", true, false}, {"active", "3", "", true, true}, {"failed", "", "", false, true},
		{"inactive", "0", "17", false, false}, {"activating", "2", "17", false, false}, {"activating", "3", "", false, true},
	} {
		s := Systemd{replies{
			"systemctl show --value --property ActiveState berth.service": c.state,
			"systemctl show --value --property NRestarts berth.service":   c.restarts,
			"systemctl show --value --property Job berth.service":         c.job,
		}}
		testutil.Equal(t, s.Active(t.Context()), c.active)
		testutil.Equal(t, s.Changing(t.Context()), c.job != "" || c.state == "activating")
		testutil.Equal(t, s.KeepsFailing(t.Context()), c.failing)
	}
}

func TestSystemd_EndsAJobAfterCtrlC(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := Systemd{replies{"systemctl restart berth.service": ""}}
	testutil.NoError(t, s.Do(ctx, "restart"))
	testutil.Equal(t, s.Do(ctx, "stop") != nil, true)
}

func TestSystemd_Log(t *testing.T) {
	s := Systemd{replies{"journalctl --unit berth.service --lines 12 --output cat --quiet": "one\ntwo"}}
	testutil.Equal(t, s.Log(t.Context()), "\nThe end of the agent's log:\n    one\n    two")
	testutil.Equal(t, Systemd{replies{}}.Log(t.Context()), "")
}

func TestContainer(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+sidecar.PathState, func(w http.ResponseWriter, _ *http.Request) {
		testutil.NoError(t, json.NewEncoder(w).Encode(sidecar.State{Starting: true, Failures: 3, Environ: []string{"BERTH_SERVER=true"}}))
	})
	mux.HandleFunc("POST /stop", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /start", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "it has failed", http.StatusConflict) })
	c := container{client.InProcess(mux)}
	testutil.Equal(t, c.Environ(t.Context()), []string{"BERTH_SERVER=true"})
	testutil.Equal(t, c.Active(t.Context()), false)
	testutil.Equal(t, c.Changing(t.Context()), true)
	testutil.Equal(t, c.KeepsFailing(t.Context()), true)
	testutil.Equal(t, fmt.Sprint(c.Do(t.Context(), "start")), "it has failed")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	testutil.NoError(t, c.Do(ended, "stop"))
}
