package replica

import (
	"context"
	"net/http"
	"time"

	"berth/internal/backoff"
)

const (
	heartbeatTime = time.Second
	writeLimit    = 30 * time.Second // a follower that takes longer to read is dropped
)

// Serve streams the catalog to a follower until the follower goes away or is too far behind.
func (f *Feed) Serve(w http.ResponseWriter, r *http.Request) {
	select {
	case <-r.Context().Done():
		return
	case <-f.began: // else followers would get the log that they have
	}
	packed := r.URL.Query().Has("packed")
	if !packed && f.enforcesACL() {
		http.Error(w, textPreACL, http.StatusForbidden)
		return
	}
	at := parsePosition(r.URL.Query())
	if r.URL.Query().Has("lacks") {
		at = position{index: at.index} // only a snapshot has them all
	}
	seq, resumed := f.resume(at)
	watched := r.URL.Query().Has("watched")
	if !resumed || !watched && f.stale() {
		if !f.caughtUp(r.Context(), at.index) {
			http.Error(w, "this server has not caught up with its leader yet", http.StatusServiceUnavailable)
			return
		}
		seq, resumed = f.resume(at)
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	s := &stream{feed: f, rc: http.NewResponseController(w), packed: packed}
	s.watched = watched
	s.w = &deadlineWriter{ResponseWriter: w, rc: s.rc}
	s.send(frameHello, &hello{Version: streamVersion, Feed: f.id, Resumed: resumed, Seq: seq, HasQueries: true})
	if !resumed {
		seq = s.snapshot(at.index)
	}
	s.follow(r.Context(), seq)
}

// stale reports whether followers should be elsewhere. Those of 0.1.0 change servers only when
// their stream ends. When all servers are stale they wait in caughtUp, which spaces their attempts.
func (f *Feed) stale() bool { return !f.server.InTouch() && f.server.LastContact() > StaleAfter }

// A snapshot must not take a follower back in time, so a server that has just started or lags waits up to
// catchUpLimit until it has what the follower has, then refuses. When the server is behind the follower for
// resetAfter though it hears from a leader, this is a new cluster, and its state is the right one.
// resetAfter is longer than a server takes to notice that its leader is dead.
const (
	catchUpLimit = 4 * time.Second
	resetAfter   = 2 * time.Second
	catchUpPoll  = 10 * time.Millisecond
)

// caughtUp waits until this server's state is new enough for a follower at index.
func (f *Feed) caughtUp(ctx context.Context, index uint64) bool {
	var behind time.Time // since when the server is in touch and behind the follower
	for began := time.Now(); time.Since(began) < catchUpLimit; {
		switch {
		case !f.server.InTouch():
			behind = time.Time{}
		case f.server.State().Index() >= index:
			return true
		case behind.IsZero():
			behind = time.Now()
		case time.Since(behind) > resetAfter:
			return true
		}
		if backoff.Sleep(ctx, catchUpPoll) != nil {
			return false
		}
	}
	return false
}

// stream sends frames to one follower.
type stream struct {
	frameWriter
	feed    *Feed
	rc      *http.ResponseController
	packed  bool // the follower can read packed frames
	watched bool // the follower leaves a stale server by itself
}

// pass sends a frame that all followers get.
func (s *stream) pass(frame []byte) {
	if !s.packed && s.err == nil {
		frame, s.err = s.feed.forPreACL(frame)
	}
	s.write(frame)
}

// deadlineWriter fails when the follower does not read for about writeLimit. To set a deadline costs as much as to write a frame.
type deadlineWriter struct {
	http.ResponseWriter
	rc  *http.ResponseController
	set time.Time // when the deadline was set
}

func (w *deadlineWriter) Write(b []byte) (int, error) {
	if now := time.Now(); now.Sub(w.set) > writeLimit/3 {
		w.set = now
		_ = w.rc.SetWriteDeadline(now.Add(writeLimit))
	}
	return w.ResponseWriter.Write(b)
}

func (s *stream) flush() {
	if s.err == nil {
		s.err = s.rc.Flush()
	}
}

// follow sends each new frame, and a heartbeat every second and when the leader changes.
func (s *stream) follow(ctx context.Context, seq uint64) {
	beat := time.NewTimer(untilHeartbeat())
	defer beat.Stop()
	s.heartbeat()
	for s.err == nil {
		leader := s.feed.server.LeaderChanged()
		frames, more, ok := s.feed.after(seq)
		if !ok {
			return
		}
		for _, f := range frames {
			s.pass(f.data)
			seq = f.seq
		}
		if len(frames) > 0 {
			s.flush()
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-more:
		case <-leader:
			s.heartbeat()
		case <-beat.C:
			beat.Reset(untilHeartbeat())
			s.heartbeat()
			if !s.watched && s.feed.stale() {
				return
			}
		}
	}
}

// untilHeartbeat makes all streams share four instants in each second. Waking an idle server costs more than a
// heartbeat does, and a single instant would hold up the requests of a server with many streams.
func untilHeartbeat() time.Duration {
	return time.Until(time.Now().Add(heartbeatTime).Truncate(heartbeatTime / 4))
}

func (s *stream) heartbeat() {
	server := &s.feed.server
	h := heartbeat{Index: server.State().Index(), Leader: server.Leader(), Lag: server.LastContact(), Exact: true}
	if server.Now != nil {
		h.Now = server.Now()
	}
	s.send(frameHeartbeat, &h)
	s.flush()
}
