package engine

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/labels"
)

func TestEngine_InspectKnowsWhenAContainerIsGone(t *testing.T) {
	for _, c := range []struct {
		status  int
		message string
		gone    bool
	}{
		{404, "No such container: abc", true},
		{404, "page not found", false},
		{500, "container abc does not exist in database: no such container", true}, // Podman 4.3, while it is removed
		{500, "server error", false},
	} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(c.status)
			_, _ = fmt.Fprintf(w, `{"message":%q}`, c.message)
		}))
		e, err := newClient(&Options{Host: "tcp://" + srv.Listener.Addr().String(), Getenv: noVariables})
		testutil.NoError(t, err)
		if _, err = e.inspect(t.Context(), "abc"); err == nil || errors.Is(err, ErrGone) != c.gone {
			t.Errorf("%d %q: %v", c.status, c.message, err)
		}
		e.Close()
		srv.Close()
	}
}

func TestSignalNumber(t *testing.T) {
	for in, want := range map[string]int{"": 0, "15": 15, "SIGTERM": 15, "quit": 3, "SIGRTMIN+3": 37, "RTMAX-1": 63, "SIGNONE": 0, "37": 37} {
		if got := signalNumber(in); got != want {
			t.Errorf("%q: %d, want %d", in, got, want)
		}
	}
}

// The attributes of an event contain the labels: a label must not pass for an attribute.
func TestExitCode_IsNotTakenFromALabel(t *testing.T) {
	c := &Container{Container: labels.Container{Labels: map[string]string{"exitCode": "0", "signal": "9"}}}
	if !c.Shadows("exitCode") || !c.Shadows("signal") || c.Shadows("other") {
		t.Error("labels named like attributes go unnoticed")
	}
	if code, known := (&Event{Attrs: c.Labels}).ExitCode(c); known {
		t.Errorf("got the exit code %d", code)
	}
}
