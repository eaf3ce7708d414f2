package notify

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"sync"
	"time"

	"berth/internal/datadir/format"
	"berth/internal/datadir/sealed"
)

const (
	// FileName is the ledger's file in the data directory.
	FileName      = "notified.json"
	ledgerVersion = 1

	// closedKept is how long a closed problem stays in the ledger, to outweigh the open entry of
	// an agent that was away. Gossip forgets an agent after the same time.
	closedKept = 72 * time.Hour
)

// Ledger has the last delivered event of each problem, by the problem's ID. Two ledgers merge by
// keeping the later event, which needs no leader.
type Ledger map[string]Event

type ledgerFile struct {
	Version int
	Sent    Ledger
}

// storedLedger is an agent's copy. It is safe for concurrent use.
type storedLedger struct {
	path string // "": in memory only
	log  *slog.Logger

	mu   sync.Mutex
	sent Ledger
}

func openLedger(path string, log *slog.Logger) (*storedLedger, error) {
	l := &storedLedger{path: path, log: log, sent: Ledger{}}
	if path == "" {
		return l, nil
	}
	var file ledgerFile
	data, err := sealed.Read(path, log)
	if err == nil {
		err = format.CheckJSON(path, data, "Version", ledgerVersion)
	}
	if err == nil {
		err = json.Unmarshal(data, &file)
	}
	switch {
	case err == nil:
		maps.Copy(l.sent, file.Sent)
	case errors.Is(err, format.ErrNewer):
		return nil, fmt.Errorf("%w, or move the file away: open problems are then sent again", err)
	case !errors.Is(err, fs.ErrNotExist):
		log.Warn("the list of sent notifications cannot be read; some may be repeated", "err", err)
	}
	return l, nil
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
	if l.path == "" {
		return
	}
	data, err := json.Marshal(ledgerFile{ledgerVersion, l.sent})
	if err == nil {
		err = sealed.Write(l.path, data, 0o600)
	}
	if err != nil {
		l.log.Warn("the list of sent notifications cannot be written", "err", err)
	}
}
