package watcher

import "time"

const (
	// A write within writeBack after a repair may be the writer's response to it.
	writeBack = 3 * time.Second
	// maxRounds of them in a row, all with the same settings, are a fight. A DHCP client writes a few times while its interfaces come up.
	maxRounds = 10
)

// pauses lie between the single repairs that follow a fight. Only such a repair can tell a fight from a burst of writes.
var pauses = []time.Duration{15 * time.Second, 5 * time.Minute, time.Hour}

// fight ends the contest with a program that restores its own resolv.conf. The zero value is ready.
type fight struct {
	rounds   int       // repairs in a row that have not lasted
	repaired time.Time // the last one
	settings string    // what it replaced
	undone   bool      // the file has been seen overwritten since
}

// intact notes that the file is as berth wants it.
func (f *fight) intact() { f.undone = false }

// mayRepair reports whether a file with these settings may be replaced now.
func (f *fight) mayRepair(now time.Time, settings string) bool {
	since := now.Sub(f.repaired)
	if settings != f.settings || !f.undone && since > writeBack {
		f.rounds = 0
	}
	f.undone = true
	return f.rounds < maxRounds || since >= pauses[min(f.rounds-maxRounds, len(pauses)-1)]
}

// count notes a repair.
func (f *fight) count(now time.Time, settings string) {
	*f = fight{rounds: f.rounds + 1, repaired: now, settings: settings}
}
