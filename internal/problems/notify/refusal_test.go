package notify

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// webhook is a receiver without a network, so that it works in fake time.
type webhook struct {
	status   int
	header   http.Header
	body     string
	requests int
}

func (w *webhook) RoundTrip(*http.Request) (*http.Response, error) {
	w.requests++
	return &http.Response{StatusCode: w.status, Header: w.header, Body: io.NopCloser(strings.NewReader(w.body))}, nil
}

func (w *webhook) install(t *testing.T) {
	webhookClient.Transport = w
	t.Cleanup(func() { webhookClient.Transport = nil })
}

// storm opens several problems, and returns after the first request.
func (d *datacenter) storm(w *webhook) (list []problems.Problem) {
	w.install(d.t)
	d.agents["a"].send = Send
	for i := range 4 {
		list = append(list, problems.Problem{ID: strconv.Itoa(i), Kind: problems.KindCrash})
	}
	d.hold(31, "", list...)
	testutil.Equal(d.t, w.requests, 1)
	return list
}

func TestNotifier_RetryAfterPausesTheWholeReceiver(t *testing.T) {
	for _, c := range []struct {
		status      int
		after, date string
		seconds     int
	}{
		{429, "30", "", 30},
		{429, "29.5", "", 30},
		{503, "120", "", 120},
		{403, "30", "", 30},
		{429, "Sat, 01 Jan 2000 00:01:01 GMT", "", 30}, // fake time begins at that midnight
		{429, "Fri, 01 Jan 2010 00:00:30 GMT", "Fri, 01 Jan 2010 00:00:00 GMT", 30},
		{429, "99999999999999999999999", "", 3600},
	} {
		t.Run(fmt.Sprint(c.status, " ", c.after), func(t *testing.T) {
			simulate(t, func(d *datacenter) {
				w := &webhook{status: c.status, header: http.Header{"Retry-After": {c.after}, "Date": {c.date}}}
				list := d.storm(w)
				w.status = http.StatusOK
				d.hold(c.seconds-1, "", list...)
				testutil.Equal(d.t, w.requests, 1)
				testutil.Equal(d.t, d.agents["a"].Failure() != nil, true)
				d.hold(1, "", list...)
				testutil.Equal(d.t, w.requests, 1+len(list))
				testutil.NoError(d.t, d.agents["a"].Failure())
			})
		})
	}
}

// Without a version in its URL, Discord has milliseconds in Retry-After and in the body.
func TestNotifier_DiscordsMillisecondsAreNoSeconds(t *testing.T) {
	for name, c := range map[string]struct {
		header  http.Header
		seconds int
	}{
		"no version":      {http.Header{"Retry-After": {"1800"}, "X-Ratelimit-Reset-After": {"1.8"}}, 2},
		"no time left":    {http.Header{"Retry-After": {"400"}, "X-Ratelimit-Reset-After": {"0"}}, 2},
		"global limit":    {http.Header{"Retry-After": {"1800"}, "X-Ratelimit-Global": {"true"}}, 2},
		"a point in time": {http.Header{"Retry-After": {"5"}, "X-Ratelimit-Reset-After": {"1800000000"}}, 5},
		"no number":       {http.Header{"Retry-After": {"5"}, "X-Ratelimit-Reset-After": {"NaN"}}, 5},
		"no Retry-After":  {http.Header{"X-Ratelimit-Reset-After": {"29.5"}}, 30},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(d *datacenter) {
				w := &webhook{status: 429, header: c.header, body: `{"retry_after": 1800}`}
				list := d.storm(w)
				w.status = http.StatusOK
				d.hold(c.seconds-2, "", list...)
				testutil.Equal(d.t, w.requests, 1)
				d.hold(2, "", list...)
				testutil.Equal(d.t, w.requests, 1+len(list))
			})
		})
	}
}

// Discord sends the header with every response, and has further limits that it does not cover.
func TestNotifier_ResetAfterIsOnlyALowerBoundOf429(t *testing.T) {
	header := http.Header{"X-Ratelimit-Reset-After": {"0.5"}}
	(&webhook{status: 400, header: header}).install(t)
	err := Send(t.Context(), &Config{Webhook: "http://receiver.invalid"}, hostile)
	testutil.Equal(t, fmt.Sprint(err), "the webhook responds with status 400")
	simulate(t, func(d *datacenter) {
		w := &webhook{status: 429, header: header}
		d.hold(120, "", d.storm(w)...)
		if w.requests < 4 || w.requests > 15 {
			d.t.Errorf("%d requests in two minutes", w.requests)
		}
	})
}

func TestNotifier_ABusyReceiverThatNamesNoTimeGetsOneBackoff(t *testing.T) {
	for after, status := range map[string]int{"": 429, "0": 429, "-5": 429, "NaN": 429, "soon": 503} {
		simulate(t, func(d *datacenter) {
			w := &webhook{status: status, header: http.Header{"Retry-After": {after}}}
			d.hold(120, "", d.storm(w)...)
			if w.requests < 4 || w.requests > 15 {
				d.t.Errorf("Retry-After %q: %d requests in two minutes", after, w.requests)
			}
		})
	}
}

func TestNotifier_OnlyAnotherReceiverEndsThePause(t *testing.T) {
	simulate(t, func(d *datacenter) {
		w := &webhook{status: 429, header: http.Header{"Retry-After": {"600"}}}
		list := d.storm(w)
		w.status = http.StatusOK
		d.agents["a"].Configure(Config{Webhook: "http://receiver.invalid", Delay: time.Second})
		d.hold(5, "", list...)
		testutil.Equal(d.t, w.requests, 1)
		d.agents["a"].Configure(Config{Webhook: "http://other.invalid"})
		d.hold(5, "", list...)
		testutil.Equal(d.t, w.requests, 1+len(list))
	})
}

func TestSend_ShowsTheReasonWithoutSecrets(t *testing.T) {
	c := &Config{
		Webhook: "http://me:passw0rd@receiver.invalid/hooks/mytopic?key=a%2Bb-key",
		Headers: map[string]string{"Authorization": "Bearer t0ken"},
	}
	for body, want := range map[string]string{
		"":                              "",
		"channel_is_archived\n":         ": channel_is_archived",
		"{\n \"error\": \"\x1b[2J\"\n}": `: { "error": "\x1b[2J" }`,
		`Cannot POST \/hooks\/mytopic`:  `: Cannot POST \/hidden\/hidden`,
		"bad a%2Bb-key a+b-key":         ": bad hidden hidden",
		"bad t0ken passw0rd":            ": bad hidden hidden",
		"bad bWU6cGFzc3cwcmQ=":          ": bad hidden=",
		strings.Repeat("ü", 1<<20):      ": " + strings.Repeat("ü", 200),
	} {
		(&webhook{status: 400, body: body}).install(t)
		testutil.Equal(t, fmt.Sprint(Send(t.Context(), c, hostile)), "the webhook responds with status 400"+want)
	}
}
