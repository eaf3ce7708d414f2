package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestNotifyTest(t *testing.T) {
	var tests atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), `"Kind":"test"`) && tests.Add(1) > 1 {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = fmt.Fprint(w, "seen \x1b[2J at ", r.URL.Path)
	}))
	defer receiver.Close()
	a := startLiveWith(t, "", "-dev", "-hcl", fmt.Sprintf(`notify { webhook = "%s/s3cret-of-the-hook" }`, receiver.URL))
	for status, want := range []string{"Delivered: the webhook responds with status 200: seen", "status 404: seen"} {
		r := a.run("notify", "test")
		r.mustSay(t, status, want)
		if all := r.stdout + r.stderr; strings.Contains(all, "s3cret") || strings.Contains(all, "\x1b") {
			t.Errorf("got %q", all)
		}
	}
	testutil.Equal(t, tests.Load(), int32(2))

	startLiveWith(t, "", "-dev").run("notify", "test").mustSay(t, 1, "n1 has no receiver", "berth reload")
	startLiveWith(t, "", "-dev", "-hcl", `notify { command = ["printenv", "NOTIFICATION_TITLE"] }`).
		run("notify", "test").mustSay(t, 0, "status 0: [dc1] critical: Test notification from n1")
}

func TestStatus_NamesReceiversOnlyOnATerminal(t *testing.T) {
	for members, want := range map[string]string{
		`[{"Name":"a","Status":1,"Tags":{"notify":"1"}},{"Name":"b","Status":1}]`: "a receiver is set on a\n",
		`[{"Name":"a","Status":4,"Tags":{"notify":"1"}},{"Name":"b","Status":1}]`: "no running host has a receiver",
		"403|Permission denied": "unknown",
	} {
		a := newFakeAgent(t, map[string]string{"GET /v1/agent/members": members})
		if screen := onTerminal(t, "status", "BERTH_HTTP_ADDR="+a.URL, "NO_COLOR=1"); !strings.Contains(screen, "Notify      "+want) {
			t.Errorf("want %q in\n%s", want, screen)
		}
		testutil.Equal(t, strings.Contains(a.ask(t, "status").stdout, "Notify"), false)
	}
}
