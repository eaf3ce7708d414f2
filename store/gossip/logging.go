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
)

// stdLogger turns the libraries' "[LEVEL] part: text" lines into slog records, and passes them to r.
func stdLogger(l *slog.Logger, r *remarks) *log.Logger {
	return log.New(&lineWriter{log: l, remarks: r}, "", 0)
}

type lineWriter struct {
	log     *slog.Logger
	remarks *remarks
}

// Write takes one log line.
func (w *lineWriter) Write(b []byte) (int, error) {
	level, msg := splitLevel(strings.TrimSpace(string(b)))
	w.remarks.read(msg)
	w.remarks.readSuspicion(msg)
	w.remarks.readKeyChange(msg)
	if strings.Contains(msg, "Shutdown without a Leave") {
		level = slog.LevelDebug // this is how servers stop
	}
	if keyHint(msg) != "" && w.remarks.keysSet.Load() {
		if w.remarks.due("key") {
			w.log.Info("a gossip peer has another key: a member fetches the present one by itself, "+
				"and any other host needs `berth init -join TOKEN`", "detail", msg)
		}
		return len(b), nil
	}
	if h := keyHint(msg); h != "" {
		if w.remarks.due("key") {
			w.log.Warn(h, "detail", msg)
		}
		return len(b), nil
	}
	if strings.Contains(msg, "Conflicting address for") || strings.Contains(msg, "Failed push/pull merge: member ") ||
		strings.Contains(msg, errConsul.Error()) || strings.Contains(msg, errFormerName.Error()) {
		level = slog.LevelDebug // serf and merge log the same with more details
	}
	if nameConflict(msg) {
		if w.remarks.due(msg) {
			w.log.Warn(msg + ": set a different node_name on one of them")
		}
		return len(b), nil
	}
	switch {
	case level < slog.LevelWarn:
	case strings.HasPrefix(msg, "memberlist: Refuting an alive message"): // the others still have the tags of the last run
		level = slog.LevelDebug
	case strings.HasPrefix(msg, "memberlist: Refuting"): // this agent has corrected a rumour
		level = slog.LevelInfo
	default:
		level = w.remarks.outages.Failed(kindOf(msg), "", time.Now())
	}
	w.log.Log(context.Background(), level, msg)
	return len(b), nil
}

// kindOf is the same for all lines about the same problem, whatever their peer and their cause. Anybody who reaches the
// port can cause as many lines as they like.
func kindOf(msg string) string {
	msg, _, _ = strings.Cut(msg, "from=")
	library, text, _ := strings.Cut(msg, ": ")
	text, _, _ = strings.Cut(text, ": ")
	return library + strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, text)
}

// nameConflict is whether a line is about two living members with the same name.
func nameConflict(msg string) bool {
	return strings.Contains(msg, "Name conflict for") || strings.Contains(msg, "Names must be unique")
}

// keyHint explains the libraries' messages about encryption and names the remedy; "" for other messages.
func keyHint(msg string) string {
	const unlessConsul = ". If that peer is a Consul agent, keep the keys apart, and correct retry_join"
	msg = strings.ToLower(msg)
	switch {
	case strings.Contains(msg, "no installed keys could decrypt"):
		return "a gossip peer's encrypt key differs from this agent's: give both the same key" + unlessConsul
	case strings.Contains(msg, "is encrypted and encryption is not configured"):
		return "a gossip peer has an encrypt key and this agent has none: set the same encrypt key here" + unlessConsul
	case strings.Contains(msg, "encryption is configured but remote"):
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
	if h := keyHint(err.Error()); h != "" {
		return keyError{fmt.Errorf("%s (%w)", h, err)}
	}
	return err
}

// splitLevel returns the level of a line and its text. Errors of the libraries count as warnings: they are about peers,
// and most end by themselves.
func splitLevel(s string) (slog.Level, string) {
	for prefix, level := range map[string]slog.Level{
		"[ERR] ": slog.LevelWarn, "[ERROR] ": slog.LevelWarn, "[WARN] ": slog.LevelWarn, "[INFO] ": slog.LevelInfo, "[DEBUG] ": slog.LevelDebug,
	} {
		if rest, ok := strings.CutPrefix(s, prefix); ok {
			return level, rest
		}
	}
	return slog.LevelInfo, s
}

// remarkAge is how long a remark is valid.
const remarkAge = 2 * time.Minute

// remarks has problems of members that were found in the libraries' logs, and what was logged recently.
type remarks struct {
	suspects   chan string   // see readSuspicion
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

// read finds members that answer on TCP but not on UDP: memberlist tells that only in its log.
func (r *remarks) read(line string) {
	_, rest, ok := strings.Cut(line, "Was able to connect to ")
	if !ok {
		return
	}
	if name, tail, ok := strings.Cut(rest, " over TCP but UDP probes failed"); ok || tail != "" {
		r.set(name, "UDP is blocked between this agent and the member: open the gossip port for UDP in both directions")
		r.addFailedProbe(name)
	}
}
