package sdnotify

import (
	"os"
	"time"
)

// A unit that was copied from 0.5.0 or earlier restarts without a pause. Then systemd queues the next start before it runs
// the jobs that wait for this one, so an agent that fails again and again would keep Docker from
// ever starting. A descriptor with this name is in the store from a start until it has succeeded.
// A process that inherits it reports ready at once, which lets the boot go on.
const startingName = "starting"

// beginStart sets the mark, or acts on that of a failed start. Errors are ignored:
// there is no log yet, and the next message will fail too.
func (s *FDStore) beginStart(lastFailed bool) {
	if lastFailed {
		_ = s.socket.Ready()
		return
	}
	mark, err := os.Open(os.DevNull)
	if err != nil {
		return
	}
	defer mark.Close()
	_ = s.socket.send("FDSTORE=1\nFDPOLL=0\nFDNAME="+startingName, int(mark.Fd()))
}

// Started records that this start has succeeded.
func (s *FDStore) Started() error { return s.socket.send("FDSTOREREMOVE=1\nFDNAME=" + startingName) }

// failedPause keeps an agent that cannot run from using up a CPU.
const failedPause = 500 * time.Millisecond

// Fail prepares an exit with an error; s may be nil. It releases all sockets: the next start may
// fail as well, and a refused query goes to the next resolver at once, while an unread one costs 5 s.
func (s *FDStore) Fail() {
	if s == nil {
		return
	}
	for _, name := range s.Names() {
		_ = s.Remove(name) // the exit has a more important error to report
	}
	time.Sleep(failedPause)
}
