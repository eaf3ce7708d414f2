package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/internal/text/redact"
)

const (
	sendTimeout = 10 * time.Second
	bodyWait    = 500 * time.Millisecond // the body of a success is only of interest to a test

	webhookResponds = "the webhook responds with status %d"
)

// Values of Event.Event.
const (
	Opened = "opened" // also when an open problem changes its kind or severity, or lasts after it has flapped
	Closed = "closed"
)

// Event is the JSON that a receiver gets.
type Event struct {
	Event   string
	Time    time.Time
	Problem problems.Problem
	// Flapping is set if the problem keeps coming back. A calm closes it, and an outage that lasts opens it without the mark.
	Flapping bool `json:",omitempty"`
	// Gone has the host, or else the services, that a closed problem was about and that have not recovered.
	Gone []string `json:",omitempty"`

	held bool // by flaps.holdOpen
}

// message is an Event or a summary.
type message interface {
	title() string // one line for people
	details() string
	urgent() bool
}

func (e *Event) isGone() bool { return len(e.Gone) > 0 }

func (e *Event) state() string {
	if e.isGone() {
		return "gone"
	}
	if e.Event == Closed {
		return "resolved"
	}
	return e.Problem.Severity
}

func (e *Event) urgent() bool { return e.state() == problems.Critical }

// what tells flapping from an outage that lasts, since a phone may show only the title.
func (e *Event) what() string {
	if e.Flapping {
		return e.Problem.What + " (flapping)"
	}
	return e.Problem.What
}

func (e *Event) title() string {
	what := e.what()
	if e.isGone() { // the problem's host may be back without them
		what = problems.Names(e.Gone) + " (" + what + ")"
	}
	return plain.Line(fmt.Sprintf("[%s] %s: %s", e.Problem.Datacenter, e.state(), what))
}

func (e *Event) details() string {
	p := &e.Problem
	lines := []string{"Since: " + p.Since.Format(time.RFC3339)}
	if e.isGone() {
		lines = append(lines, "Not recovered, but no longer registered or in use: "+plain.Line(problems.Names(e.Gone)))
	}
	if e.Event == Opened {
		lines = append(lines, "Why: "+plain.Line(p.Why))
		if len(p.Down) > 0 {
			lines = append(lines, "Down: "+plain.Line(problems.Names(p.Down)))
		}
		lines = append(lines, "Remedy: "+plain.Line(p.Remedy))
	}
	return strings.Join(lines, "\n")
}

// Send delivers one event to the receiver of c.
func Send(ctx context.Context, c *Config, e *Event) error {
	_, err := exchange(ctx, c, e)
	return err
}

// exchange is Send, and also describes the response of a receiver that has accepted the event.
func exchange(ctx context.Context, c *Config, e *Event) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	if len(c.Command) > 0 {
		return run(ctx, c.Command, e)
	}
	return post(ctx, c, e)
}

func sendSummary(ctx context.Context, c *Config, s summary) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	_, err := post(ctx, c, s)
	return err
}

// slackText keeps a check's output from making links or calling people. Slack needs the entities.
// Mattermost and Discord act on a bare @name, which a zero-width space prevents.
var slackText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "@", "@\u200b", "](", "]\u200b(")

func encode(format string, e message) (body []byte, header http.Header, err error) {
	header = http.Header{"Content-Type": {"application/json"}}
	switch format {
	case "slack":
		text := slackText.Replace(e.title() + "\n" + e.details())
		body, err = json.Marshal(map[string]any{"text": text, "mrkdwn": false})
	case "ntfy":
		header.Set("Content-Type", "text/plain; charset=utf-8")
		header.Set("Title", mime.BEncoding.Encode("utf-8", e.title()))
		if e.urgent() {
			header.Set("Priority", "high")
		}
		body = []byte(e.details())
	default:
		body, err = json.Marshal(e)
	}
	return body, header, err
}

// webhookClient follows no redirect: the POST would become a GET, and count as delivered.
var webhookClient = &http.Client{
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func post(ctx context.Context, c *Config, e message) (string, error) {
	body, header, err := encode(c.Format, e)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Webhook, bytes.NewReader(body))
	if err != nil {
		return "", errors.New("notify.webhook is no URL")
	}
	req.Header, req.Close = header, true
	for name, value := range c.Headers {
		req.Header.Set(name, value)
	}
	resp, err := webhookClient.Do(req)
	if withURL := new(url.Error); errors.As(err, &withURL) {
		err = withURL.Err // the URL is a secret
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no response in %v: %w", sendTimeout, err)
	}
	if err != nil {
		return "", fmt.Errorf("webhook: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return "", newRefusal(c, resp)
	}
	defer time.AfterFunc(bodyWait, cancel).Stop()
	return withText(fmt.Sprintf(webhookResponds, resp.StatusCode), readBody(c, resp)), nil
}

// firstBytes keeps the beginning of a command's output, for the error.
type firstBytes []byte

func (b *firstBytes) Write(p []byte) (int, error) {
	const kept = 512
	*b = append(*b, p[:min(len(p), kept-len(*b))]...)
	return len(p), nil
}

func (b *firstBytes) String() string {
	return strings.ReplaceAll(string(bytes.TrimSpace(*b)), "\n", " ")
}

func run(ctx context.Context, argv []string, e *Event) (string, error) {
	body, err := json.Marshal(e)
	if err != nil {
		return "", err
	}
	var output firstBytes
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(append(body, '\n')), &output, &output
	cmd.Env = append(os.Environ(), "NOTIFICATION_TITLE="+e.title(), "NOTIFICATION_TEXT="+e.details())
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second // a child in the background may keep the pipes open
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return "", fmt.Errorf("notify.command: %s", redact.Output(withText(err.Error(), output.String()), argv))
	}
	return withText("the command exits with status 0", redact.Output(output.String(), argv)), nil
}
