package notify

import (
	"log/slog"
	"maps"
	"sync"
	"time"

	"berth/internal/datadir"
)

// closedKept is how long a closed problem stays in the ledger, to outweigh the open entry of
// an agent that was away. Gossip forgets an agent after the same time.
const closedKept = 72 * time.Hour

// Ledger has the last delivered event of each problem, by the problem's ID. Two ledgers merge by
// keeping the later event, which needs no leader.
type Ledger map[string]Event

type ledgerFile struct {
	Version uint64
	Sent    Ledger
}

// storedLedger is an agent's copy. It is safe for concurrent use.
type storedLedger struct {
	file datadir.File
	log  *slog.Logger

	mu   sync.Mutex
	sent Ledger
}

func openLedger(path string, log *slog.Logger) (*storedLedger, error) {
	l := &storedLedger{file: datadir.Notified.At(path), log: log, sent: Ledger{}}
	saved, _, err := datadir.LoadJSON[ledgerFile](l.file, log)
	maps.Copy(l.sent, saved.Sent)
	return l, err
}

// merge adds the later events of other, and returns a copy of the result.
func (l *storedLedger) merge(other Ledger) Ledger {
	l.mu.Lock()
	defer l.mu.Unlock()
	expired := func(_ string, e Event) bool {
		return e.Event == Closed && time.Since(e.Time) > closedKept
	}
	changed := false
	for id, e := range other {
		known, ok := l.sent[id]
		if e.Time.After(known.Time) && (ok || !expired(id, e)) {
			l.sent[id], changed = e, true
		}
	}
	if changed {
		maps.DeleteFunc(l.sent, expired)
		l.save()
	}
	return maps.Clone(l.sent)
}

// save only warns: a full disk must not stop the notification about it.
func (l *storedLedger) save() {
	if err := l.file.SaveJSON(ledgerFile{l.file.Version, l.sent}); err != nil {
		l.log.Warn("the list of sent notifications cannot be written", "err", err)
	}
}
