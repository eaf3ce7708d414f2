package notify

import (
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

const usersText = "<!channel> @here [x](http://x.invalid) \"ü\" $(touch pwned) & %s\r\nX-Injected: 1"

var hostile = &Event{Event: Opened, Problem: problems.Problem{
	Datacenter: "dc1", Severity: problems.Critical, What: usersText, Why: usersText,
}}

func receive(t *testing.T, format string) (header http.Header, body []byte) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		header = r.Header
		body, _ = io.ReadAll(r.Body)
	}))
	defer server.Close()
	c := &Config{Webhook: server.URL, Format: format, Headers: map[string]string{"Authorization": "Bearer x"}}
	testutil.NoError(t, Send(t.Context(), c, hostile))
	testutil.Equal(t, header.Get("Authorization"), "Bearer x")
	testutil.Equal(t, header.Get("X-Injected"), "")
	return header, body
}

func TestSend_TextStaysText(t *testing.T) {
	var event Event
	_, body := receive(t, "json")
	testutil.NoError(t, json.Unmarshal(body, &event))
	testutil.Equal(t, event.Problem.Why, usersText)

	var slack struct{ Text string }
	_, body = receive(t, "slack")
	testutil.NoError(t, json.Unmarshal(body, &slack))
	for _, active := range []string{"<", "@here", "]("} {
		if strings.Contains(slack.Text, active) || !strings.Contains(slack.Text, "&lt;!channel&gt;") {
			t.Errorf("%q acts in %q", active, slack.Text)
		}
	}

	header, body := receive(t, "ntfy")
	title, err := new(mime.WordDecoder).DecodeHeader(header.Get("Title"))
	testutil.NoError(t, err)
	testutil.Equal(t, title, hostile.title())
	testutil.Equal(t, string(body), hostile.details())
	testutil.Equal(t, header.Get("Priority"), "high")
}

func TestSend_Command(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	c := &Config{Command: []string{"sh", "-c", `cat >"$0"; printf %s "$NOTIFICATION_TITLE" >"$0.title"`, out}}
	testutil.NoError(t, Send(t.Context(), c, hostile))
	var event Event
	data, _ := os.ReadFile(out)
	testutil.NoError(t, json.Unmarshal(data, &event))
	testutil.Equal(t, event.Problem.What, usersText)
	title, _ := os.ReadFile(out + ".title")
	testutil.Equal(t, string(title), hostile.title())

	err := Send(t.Context(), &Config{Command: []string{"sh", "-c", "echo no mailer; exit 3"}}, hostile)
	if err == nil || !strings.Contains(err.Error(), "exit status 3: no mailer") {
		t.Errorf("got %v", err)
	}
}

func TestSend_FailuresKeepTheURLSecret(t *testing.T) {
	server := testutil.UnstartedServer(t, http.RedirectHandler("/elsewhere", http.StatusFound))
	server.Start()
	c := &Config{Webhook: server.URL + "/s3cret"}
	redirected := Send(t.Context(), c, hostile)
	if want := server.URL + `/...", which is not followed`; !strings.Contains(fmt.Sprint(redirected), want) {
		t.Errorf("got %v, want %s", redirected, want)
	}
	server.Close()
	for _, err := range []error{
		redirected, Send(t.Context(), c, hostile), (&Config{Webhook: "hooks.example/s3cret"}).Validate(),
	} {
		if err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("got %v", err)
		}
	}
}
