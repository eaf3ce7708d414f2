package notify

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

const journalFixture = "../../datadir/testdata/notified.json.log"

func crashes(n int) (list []problems.Problem) {
	for i := range n {
		list = append(list, problems.Problem{
			ID: strconv.Itoa(i), Kind: problems.KindCrash, Severity: problems.Warning, What: strings.Repeat("ü", 200),
		})
	}
	return list
}

func TestLedger_WritesLinearlyAndSurvivesAKill(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ledger")
	l, err := openLedger(path, testutil.Logger(t))
	testutil.NoError(t, err)
	var last, written int64
	for _, p := range crashes(200) {
		l.merge(Ledger{p.ID: {Event: Opened, Time: time.Now(), Problem: p}})
		info, err := os.Stat(path)
		testutil.NoError(t, err)
		if info.Size() != last {
			last, written = info.Size(), written+info.Size()
		}
	}
	if written > 4*last {
		t.Errorf("%d bytes were written for a file of %d", written, last)
	}
	l, err = openLedger(path, testutil.Logger(t))
	testutil.NoError(t, err)
	testutil.Equal(t, len(l.all()), 200)
}

func TestLedger_KeepsTheIntactLinesOfAJournal(t *testing.T) {
	fixture, err := os.ReadFile(journalFixture)
	testutil.NoError(t, err)
	for content, want := range map[string]int{
		string(fixture):                  2,
		string(fixture[:len(fixture)-9]): 1,
		string(bytes.Replace(fixture, []byte("pay"), []byte("pax"), 1)): 1,
	} {
		path := filepath.Join(t.TempDir(), "ledger")
		testutil.NoError(t, os.WriteFile(path+".log", []byte(content), 0o600))
		for range 2 {
			l, err := openLedger(path, testutil.Logger(t))
			testutil.NoError(t, err)
			testutil.Equal(t, len(l.all()), want)
		}
	}
}

func FuzzReadJournal(f *testing.F) {
	fixture, err := os.ReadFile(journalFixture)
	testutil.NoError(f, err)
	f.Add(fixture)
	f.Fuzz(func(_ *testing.T, body []byte) { _ = readJournal(body, func(Ledger) {}) })
}

func TestNotifier_OnlyChatsGetSummaries(t *testing.T) {
	for format, want := range map[string][2]int{"slack": {2, 3}, "ntfy": {2, 3}, "json": {7, 14}} {
		simulate(t, func(d *datacenter) {
			w := &webhook{status: http.StatusBadRequest}
			w.install(d.t)
			for _, n := range d.agents {
				n.send = Send
				n.Configure(Config{Webhook: "http://receiver.invalid", Format: format})
			}
			list := append(crashes(6), payDown)
			d.hold(20, "", list...)
			w.status, w.requests = http.StatusOK, 0
			d.hold(70, "", list...)
			delete(d.agents, "a")
			d.hold(10, "", list...)
			testutil.Equal(d.t, w.requests, want[0])
			d.hold(10, "")
			testutil.Equal(d.t, w.requests, want[1])
			testutil.Equal(d.t, d.exchanges.Load(), int64(0)) // the ledgers never differed
		})
	}
}

func TestSummary_IsShortAndShowsEachKind(t *testing.T) {
	var s summary
	for _, p := range append(crashes(500), problems.Problem{Kind: problems.KindDiskFull, What: "no space"}) {
		s = append(s, Event{Event: Opened, Problem: p})
	}
	text := s.title() + s.details()
	for _, want := range []string{"warning: 501 problems", "500 crash, 1 disk", "- no space", "and 491 more"} {
		if !strings.Contains(text, want) || len(text) > 2000 {
			t.Errorf("want a short text with %q, got %s", want, text)
		}
	}
}
