package gossip

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/logs"
	"berth/internal/signal"
	"berth/store/internal/gossiplog"
)

// stdLogger turns the libraries' log lines into slog records, and passes their events to r.
func stdLogger(l *slog.Logger, r *remarks) *log.Logger {
	return log.New(&lineWriter{log: l, remarks: r}, "", 0)
}

type lineWriter struct {
	log     *slog.Logger
	remarks *remarks
}

// Write takes one log line.
func (w *lineWriter) Write(b []byte) (int, error) {
	w.handle(gossiplog.Parse(string(b)))
	return len(b), nil
}

func (w *lineWriter) handle(e gossiplog.Event) {
	w.remarks.note(e)
	switch hint := keyHint(e.Kind); {
	case hint != "" && w.remarks.keysSet.Load():
		if w.remarks.due("key") {
			w.log.Info("a gossip peer has another key: a member fetches the present one by itself, "+
				"and any other host needs `berth init -join TOKEN`", "detail", e.Text)
		}
	case hint != "":
		if w.remarks.due("key") {
			w.log.Warn(hint, "detail", e.Text)
		}
	case e.Kind == gossiplog.NameConflict:
		if w.remarks.due(e.Text) {
			w.log.Warn(e.Text + ": set a different node_name on one of them")
		}
	default:
		w.log.Log(context.Background(), w.level(e), e.Text)
	}
}

// level returns the level of an event in berth's log, where only a lasting problem is a warning.
func (w *lineWriter) level(e gossiplog.Event) slog.Level {
	switch {
	case e.Kind == gossiplog.ShutdownWithoutLeave: // Servers always stop in this way.
		return slog.LevelDebug
	case e.Kind == gossiplog.AddressConflict, repeatsRefusal(e): // Serf and merge log these events with more details.
		return slog.LevelDebug
	case e.Level < slog.LevelWarn:
		return e.Level
	case e.Kind == gossiplog.RefutedAlive: // The peers still have the tags of the last run.
		return slog.LevelDebug
	case e.Kind == gossiplog.RefutedFailure:
		return slog.LevelInfo
	}
	return w.remarks.outages.Failed(e.Topic(), "", time.Now())
}

// repeatsRefusal reports whether a line quotes an error of this package's merge delegate.
func repeatsRefusal(e gossiplog.Event) bool {
	return e.Kind == gossiplog.MergeFailed && strings.HasPrefix(e.Detail, "member ") ||
		strings.Contains(e.Text, errConsul.Error()) || strings.Contains(e.Text, errFormerName.Error())
}

// keyHint explains a mismatch of keys and names the remedy. It returns "" for other kinds of events.
func keyHint(kind gossiplog.Kind) string {
	const unlessConsul = ". If that peer is a Consul agent, keep the keys apart, and correct retry_join"
	switch kind {
	case gossiplog.KeyDiffers:
		return "a gossip peer's encrypt key differs from this agent's: give both the same key" + unlessConsul
	case gossiplog.KeyMissingLocally:
		return "a gossip peer has an encrypt key and this agent has none: set the same encrypt key here" + unlessConsul
	case gossiplog.KeyMissingAtPeer:
		return "a gossip peer has no encrypt key: set this agent's encrypt key there" + unlessConsul
	}
	return ""
}

// ErrOtherKey matches the error of a join whose peer has another encrypt key, or of which only one side has a key.
var ErrOtherKey = errors.New("a gossip peer has another encrypt key")

// keyError is ErrOtherKey with its own explanation.
type keyError struct{ error }

func (e keyError) Unwrap() []error { return []error{ErrOtherKey, e.error} }

// explain adds the keyHint, if there is one, to an error of the libraries.
func explain(err error) error {
	if err == nil {
		return nil
	}
	if h := keyHint(gossiplog.Parse(err.Error()).Kind); h != "" {
		return keyError{fmt.Errorf("%s (%w)", h, err)}
	}
	return err
}

// remarkAge is how long a remark is valid.
const remarkAge = 2 * time.Minute

// remarks has problems of members that were found in the libraries' logs, and what was logged recently.
type remarks struct {
	suspects   chan string   // see noteSuspicion
	keyChanges chan struct{} // see Pool.KeyChanges
	keysSet    atomic.Bool   // by Pool.SetKeys, so an operator cannot correct them
	outages    logs.Outages

	mu     sync.Mutex // guards the rest
	by     map[string]remark
	logged map[string]time.Time
	noUDP  []failedProbe // within udpWindow, the oldest first
}

type remark struct {
	text string
	at   time.Time
}

func newRemarks() *remarks {
	return &remarks{
		suspects: make(chan string, 16), keyChanges: make(chan struct{}, 1),
		outages: logs.Outages{Patience: 20 * time.Second, Silence: 45 * time.Second}, // a push/pull is due every 30 s
		by:      map[string]remark{}, logged: map[string]time.Time{},
	}
}

func (r *remarks) of(member string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, ok := r.by[member]
	if !ok || time.Since(m.at) > remarkAge {
		delete(r.by, member)
		return ""
	}
	return m.text
}

func (r *remarks) set(member, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.by[member] = remark{text, time.Now()}
}

// due is true once a minute for each message.
func (r *remarks) due(what string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.logged[what]) < time.Minute {
		return false
	}
	if len(r.logged) > 1000 {
		clear(r.logged)
	}
	r.logged[what] = time.Now()
	return true
}

// note records the events to which the pool reacts.
func (r *remarks) note(e gossiplog.Event) {
	switch e.Kind {
	case gossiplog.UDPProbeFailed:
		r.set(e.Detail, "UDP is blocked between this agent and the member: open the gossip port for UDP in both directions")
		r.addFailedProbe(e.Detail)
	case gossiplog.MemberSuspected:
		r.noteSuspicion(e.Detail)
	case gossiplog.KeyChangeRequested:
		signal.Wake(r.keyChanges)
	}
}
