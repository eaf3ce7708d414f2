package notify

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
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

// smallLedger is the size up to which a ledger is written whole, so that most agents never have a journal.
const smallLedger = 16

// storedLedger is an agent's copy. Changes are appended to a journal until that has half as many events as the ledger,
// which keeps the writes linear. It is safe for concurrent use.
type storedLedger struct {
	file, journal datadir.File
	log           *slog.Logger

	mu        sync.Mutex
	sent      Ledger
	journaled int  // events that file lacks
	failed    bool // the last write, so the journal may be incomplete
}

func openLedger(path string, log *slog.Logger) (*storedLedger, error) {
	l := &storedLedger{file: datadir.Notified.At(path), journal: datadir.NotifiedJournal.At(""), log: log, sent: Ledger{}}
	saved, _, err := datadir.LoadJSON[ledgerFile](l.file, log)
	if err != nil || path == "" {
		return l, err
	}
	maps.Copy(l.sent, saved.Sent)
	l.journal.Path = path + filepath.Ext(l.journal.Name)
	_, err = l.journal.Load(log, func(body []byte) error {
		return readJournal(body, func(news Ledger) { l.add(news) })
	})
	if err == nil {
		l.dropJournal() // nothing may be appended to a torn line
	}
	return l, err
}

// dropJournal leaves all events in the one file that every release reads.
func (l *storedLedger) dropJournal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := os.Lstat(l.journal.Path); err == nil {
		l.noteWrite(l.compact())
	}
}

func expired(_ string, e Event) bool { return e.Event == Closed && time.Since(e.Time) > closedKept }

// add takes the later events of other, and returns them.
func (l *storedLedger) add(other Ledger) Ledger {
	news := Ledger{}
	for id, e := range other {
		known, ok := l.sent[id]
		if e.Time.After(known.Time) && (ok || !expired(id, e)) {
			l.sent[id], news[id] = e, e
		}
	}
	return news
}

// merge stores the later events of other.
func (l *storedLedger) merge(other Ledger) {
	l.mu.Lock()
	defer l.mu.Unlock()
	news := l.add(other)
	if len(news) == 0 {
		return
	}
	l.journaled += len(news)
	if l.failed || len(l.sent) <= smallLedger || 2*l.journaled >= len(l.sent) {
		l.noteWrite(l.compact())
	} else {
		l.noteWrite(appendJournal(l.journal, news))
	}
}

func (l *storedLedger) compact() error {
	maps.DeleteFunc(l.sent, expired)
	if err := l.file.SaveJSON(ledgerFile{l.file.Version, l.sent}); err != nil {
		return err
	}
	l.journaled = 0
	if err := os.Remove(l.journal.Path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// noteWrite only warns: a full disk must not stop the notification about it.
func (l *storedLedger) noteWrite(err error) {
	if l.failed = err != nil; l.failed {
		l.log.Warn("the list of sent notifications cannot be written", "err", err)
	}
}

func (l *storedLedger) last(id string) Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent[id]
}

func (l *storedLedger) all() Ledger {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.sent, expired)
	return maps.Clone(l.sent)
}

// Digest is the same for two ledgers that have nothing to learn from each other. It is never empty.
func (l Ledger) Digest() string {
	var all []byte
	for _, id := range slices.Sorted(maps.Keys(l)) {
		all = fmt.Appendln(all, id, l[id].Time.UnixNano())
	}
	return fmt.Sprintf("%x", sha256.Sum256(all))
}
