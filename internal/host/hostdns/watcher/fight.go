package watcher

import "time"

const (
	// A write within writeBack after a repair may be the writer's response to it.
	writeBack = 10 * time.Second
	// maxRounds of them in a row are a fight. A DHCP client writes a few times while its interfaces come up.
	maxRounds = 8
)

// pauses lie between the single repairs that follow a fight. Only such a repair can tell a fight from a burst of writes.
var pauses = []time.Duration{15 * time.Second, 5 * time.Minute, time.Hour}

// fight ends the contest with a program that restores its own resolv.conf. The zero value is ready.
type fight struct {
	rounds   int       // repairs in a row that have not lasted
	repaired time.Time // the last one
	settings string    // what it replaced
}

// intact notes that the file is as berth wants it.
func (f *fight) intact(now time.Time) {
	if now.Sub(f.repaired) > writeBack {
		f.rounds = 0
	}
}

// mayRepair reports whether a file with these settings may be replaced now.
func (f *fight) mayRepair(now time.Time, settings string) bool {
	if f.rounds < maxRounds {
		return true
	}
	pause := pauses[0] // other settings may be another writer's
	if settings == f.settings {
		pause = pauses[min(f.rounds-maxRounds, len(pauses)-1)]
	}
	return now.Sub(f.repaired) >= pause
}

func (f *fight) count(now time.Time, settings string) {
	f.rounds, f.repaired, f.settings = f.rounds+1, now, settings
}
