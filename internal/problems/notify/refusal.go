package notify

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/text/plain"
	"berth/internal/text/redact"
)

// maxRetryAfter keeps one wrong header from silencing the notifications for days.
const maxRetryAfter = time.Hour

// refusal is a response of the webhook with a status other than 2xx.
type refusal struct {
	status     int
	reason     string
	retryAfter time.Duration // 0 if the response names no time
}

func newRefusal(c *Config, resp *http.Response) *refusal {
	reason := readBody(c, resp)
	if to, err := resp.Location(); err == nil && resp.StatusCode/100 == 3 { // the rest of that URL may be a secret
		reason = fmt.Sprintf("a redirect to %.100q, which is not followed: set notify.webhook to the final URL", to.Scheme+"://"+to.Host+"/...")
	}
	return &refusal{resp.StatusCode, reason, pause(resp)}
}

// readBody returns the beginning of a response, on one line and without the secrets of c.
func readBody(c *Config, resp *http.Response) string {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 16<<10)) // the status alone says enough
	words := strings.Fields(redact.Response(string(body), c.Webhook, c.Headers))
	return plain.Line(fmt.Sprintf("%.200s", strings.Join(words, " ")))
}

func withText(status, text string) string {
	if text == "" {
		return status
	}
	return status + ": " + text
}

func (r *refusal) Error() string {
	text := fmt.Sprintf(webhookResponds, r.status)
	if r.retryAfter > 0 {
		text += fmt.Sprintf(" (notifications wait for %v)", r.retryAfter.Round(time.Millisecond))
	}
	return withText(text, r.reason)
}

// concernsReceiver reports whether any other event would be refused too.
func (r *refusal) concernsReceiver() bool {
	switch r.status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return r.retryAfter > 0
}

// pause returns the shortest time that a response names, or 0. Discord's Retry-After, like retry_after in its body, has
// seconds or milliseconds, depending on the API version in the URL. Its X-RateLimit-Reset-After always has seconds.
func pause(resp *http.Response) time.Duration {
	seconds := retryAfter(resp.Header)
	if resp.StatusCode == http.StatusTooManyRequests { // other responses have these headers too
		switch reset, err := strconv.ParseFloat(resp.Header.Get("X-RateLimit-Reset-After"), 64); {
		case err == nil && reset >= 0 && (reset < seconds || seconds == 0):
			seconds = reset
		case resp.Header.Get("X-RateLimit-Global") != "": // nothing tells the unit
			seconds = 0
		}
	}
	return time.Duration(min(seconds, maxRetryAfter.Seconds()) * float64(time.Second))
}

// retryAfter reads seconds or a date (RFC 9110, section 10.2.3), or returns 0. A date counts from the receiver's own clock.
func retryAfter(header http.Header) float64 {
	value := header.Get("Retry-After")
	seconds, _ := strconv.ParseFloat(value, 64)
	if at, err := http.ParseTime(value); err == nil {
		now, err := http.ParseTime(header.Get("Date"))
		if err != nil {
			now = time.Now()
		}
		seconds = at.Sub(now).Seconds()
	}
	if seconds > 0 {
		return seconds
	}
	return 0
}

// throttle pauses all deliveries to a receiver that is overloaded. The zero value pauses none.
type throttle struct {
	receiver Config
	until    time.Time
	retry    backoff.Backoff
}

// note takes the result of a delivery.
func (t *throttle) note(c *Config, err error) {
	r, refused := errors.AsType[*refusal](err)
	if !refused || !r.concernsReceiver() {
		*t = throttle{}
		return
	}
	if !t.isFor(c) {
		*t = throttle{receiver: *c, retry: newRetry()}
	}
	t.until = time.Now().Add(max(r.retryAfter, t.retry.Next())) // a receiver that refuses again has named too little
}

func (t *throttle) pauses(c *Config) bool { return t.isFor(c) && time.Now().Before(t.until) }

func (t *throttle) isFor(c *Config) bool {
	return c.Webhook == t.receiver.Webhook && maps.Equal(c.Headers, t.receiver.Headers)
}

func newRetry() backoff.Backoff { return backoff.Backoff{Min: time.Second, Max: time.Minute} }
