package logs

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

// Outage chooses the level for the failures of something that is tried again. Starts and restarts cause such failures, so
// the first one is news. The outage is worth one warning when it has lasted.
type Outage struct {
	began  time.Time
	warned bool
	causes []string
}

// maxCauses bounds the lines about one outage, whose causes may have text that others choose.
const maxCauses = 5

// Failed returns the level for a failure. The first one after patience is a warning. So is each new cause from then on, as
// it may have another remedy; before, a new cause is at level info. The rest is at level debug.
func (o *Outage) Failed(cause string, now time.Time, patience time.Duration) slog.Level {
	if o.began.IsZero() {
		o.began = now
	}
	lasted := now.Sub(o.began) >= patience
	if lasted && !o.warned {
		o.warned, o.causes = true, nil
	}
	cause = strings.Join(strings.FieldsFunc(cause, unicode.IsDigit), "") // ports, times and counts vary
	if len(o.causes) == maxCauses || slices.Contains(o.causes, cause) {
		return slog.LevelDebug
	}
	o.causes = append(o.causes, cause)
	if lasted {
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

// End is called after a success.
func (o *Outage) End() { *o = Outage{} }

// maxOutages bounds the subjects of Outages, which others may choose.
const maxOutages = 1000

// Outages has an Outage for each subject of a library that reports failures, but no successes. It is safe for concurrent use.
type Outages struct {
	Patience time.Duration
	Silence  time.Duration // without a failure, after which an outage has ended

	mu sync.Mutex // guards by
	by map[string]*timedOutage
}

type timedOutage struct {
	Outage
	last time.Time
}

// Failed is Outage.Failed for one subject.
func (s *Outages) Failed(subject, cause string, now time.Time) slog.Level {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.by[subject]
	if o == nil || now.Sub(o.last) > s.Silence {
		if s.by == nil || len(s.by) >= maxOutages {
			s.by = map[string]*timedOutage{}
		}
		o = new(timedOutage)
		s.by[subject] = o
	}
	o.last = now
	return o.Failed(cause, now, s.Patience)
}
