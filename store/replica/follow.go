package replica

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/logs"
	"berth/store/command"
)

const (
	silenceLimit = 5 * heartbeatTime // after so long without a frame the replica goes to another server
	firstLimit   = 4 * silenceLimit  // for the first frame: after a power cut a server gets thousands of new connections at once
)

// Servers has the functions with which a replica finds and reaches servers.
type Servers struct {
	Pick    func(avoid string) string // a server's address, not avoid while there is another; "" while none is known
	Changed func() <-chan struct{}    // closed when the next server comes or goes
	Get     func(ctx context.Context, addr, path string) (*http.Response, error)
	Failed  func(addr string) // called when a server's stream has ended
	Leader  func(addr string) // called with the leader's address at each heartbeat
	Clock   func(now int64)   // likewise with the leader's time, which is 0 from older servers; may be nil

	// Watched says that the caller leaves stale servers by Abandon. Otherwise they end the stream.
	Watched bool
}

// streamPatience is how long all servers may take to restart before the lack of a stream is a warning.
const streamPatience = 30 * time.Second

// Follow receives changes from one server until ctx ends. When this server fails, Follow goes on with another one.
func (r *Replica) Follow(ctx context.Context, s Servers) error {
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: 5 * time.Second}
	saving, stopSaving := context.WithCancel(context.WithoutCancel(ctx)) // after the last change
	var saver sync.WaitGroup
	saver.Go(func() { r.saver.run(saving) })
	defer saver.Wait()
	defer stopSaving()
	failed := ""
	var outage logs.Outage
	lacking := func() {
		if outage.Failed("", time.Now(), streamPatience) == slog.LevelWarn {
			r.log.Warn("no server sends this host the catalog's changes",
				"remedy", "check that the servers run, and that this host reaches their server port")
		}
	}
	for ctx.Err() == nil {
		changed := s.Changed()
		addr := s.Pick(failed)
		if addr == "" {
			lacking()
			_ = backoff.SleepOr(ctx, pause.Next(), changed)
			continue
		}
		progressed, err := r.followServer(ctx, s, addr)
		if ctx.Err() != nil {
			break
		}
		r.log.Info("change stream ended, following another server", "server", addr, "err", err)
		if progressed || errors.Is(err, errAbandoned) {
			pause.Reset()
			outage.End()
		}
		lacking()
		s.Failed(addr)
		failed = addr
		_ = pause.Wait(ctx)
	}
	return nil
}

// followServer follows one server until its stream ends. progressed tells whether the replica was up to date in between.
func (r *Replica) followServer(ctx context.Context, s Servers, addr string) (progressed bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(firstLimit, func() { cancel(errors.New("server says nothing")) })
	defer silence.Stop()
	at := position{r.feed, r.seq, r.State().Index(), r.entryHash}
	path := at.path()
	if s.Watched {
		path += "&watched=1"
	}
	if now := r.State().Read(); !now.HasQueries() {
		path += "&lacks=queries"
	} else if !now.HasExactIndexes() {
		path += "&lacks=indexes"
	}
	src := &source{addr: addr, cancel: cancel}
	r.source.Store(src)
	defer r.source.Store(nil)
	defer r.standing.set(0)
	resp, err := s.Get(ctx, addr, path)
	if err != nil {
		return false, cmp.Or(context.Cause(ctx), err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
		return false, fmt.Errorf("server answered %s: %s", resp.Status, bytes.TrimSpace(why))
	}
	f := &follower{r: r, source: src, leader: s.Leader, clock: s.Clock}
	in := bufio.NewReaderSize(resp.Body, 64<<10)
	var buf []byte
	for {
		var kind byte
		var payload []byte
		if kind, payload, buf, err = readFrame(in, buf); err == nil {
			silence.Reset(silenceLimit)
			err = f.take(kind, payload)
		}
		if err != nil {
			if ctx.Err() != nil {
				err = context.Cause(ctx)
			}
			return f.live, err
		}
		f.updateStanding()
	}
}

// follower applies one stream to the replica.
type follower struct {
	r      *Replica
	source *source
	leader func(addr string)
	clock  func(now int64)
	dec    command.Decoder
	feed   string
	loader *loader // of the snapshot that is being received
	live   bool    // the snapshot is complete, changes follow
	stale  bool    // the server is behind the leader, or has none
}

func (f *follower) take(kind byte, payload []byte) error {
	switch kind {
	case frameHello:
		return f.hello(payload)
	case frameRecords:
		if f.loader == nil {
			return errors.New("change stream: records without a hello")
		}
		return f.loader.add(payload)
	case frameEnd:
		return f.end(payload)
	case frameDeltas:
		return f.deltas(payload)
	case frameHeartbeat:
		return f.heartbeat(payload)
	case framePacked:
		return f.unpack(payload)
	}
	return nil // a newer version may send more
}

// unpack takes the frames in a packed one.
func (f *follower) unpack(payload []byte) error {
	in := flate.NewReader(bytes.NewReader(payload))
	var buf []byte
	for {
		kind, payload, next, err := readFrame(in, buf)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = f.take(kind, payload)
		}
		if err != nil {
			return err
		}
		buf = next
	}
}

func (f *follower) hello(payload []byte) error {
	var h hello
	if err := f.dec.Value(payload, &h); err != nil {
		return err
	}
	if h.Version != streamVersion {
		return fmt.Errorf("change stream has version %d, this agent knows %d: run the same berth version on all agents", h.Version, streamVersion)
	}
	f.feed = h.Feed
	if h.Resumed {
		f.r.feed, f.r.seq, f.live = h.Feed, h.Seq, true
		if s := f.r.State(); !h.HasQueries && s.Read().HasQueries() {
			s.DropQueries()
			f.r.saver.replaced(f.r.version()) // this server's frames must not continue a file that has queries
		}
		f.r.resumed.Add(1)
		return nil
	}
	f.loader = f.r.newLoader()
	f.source.loading.Store(true)
	return nil
}

// end replaces the old state by the snapshot and wakes readers that wait for a change.
func (f *follower) end(payload []byte) error {
	if f.loader == nil {
		return errors.New("change stream: end of a snapshot that has not begun")
	}
	s, e, err := f.loader.done(payload)
	if err != nil {
		return err
	}
	r := f.r
	s.Replace(r.State())
	old := r.store.Swap(s)
	r.filled.Store(true)
	r.feed, r.seq, r.entryHash = f.feed, e.Seq, e.EntryHash
	r.saver.replaced(r.version())
	f.loader, f.live = nil, true
	f.source.loading.Store(false)
	r.snapshots.Add(1)
	r.onChange([]berth.Change{{All: true}})
	old.Abandon()
	return nil
}

func (f *follower) deltas(payload []byte) error {
	var d deltas
	if err := f.dec.Value(payload, &d); err != nil {
		return err
	}
	r := f.r
	if !f.live || d.Seq != r.seq+1 {
		return fmt.Errorf("change stream: frame %d after %d", d.Seq, r.seq)
	}
	if s := r.State(); d.Index > s.Index() { // else the snapshot had these changes
		if err := s.ApplyChanges(d.Index, d.Deltas, d.Queries, d.Indexes); err != nil {
			r.feed, r.entryHash = "", 0 // the next stream begins with a snapshot
			return fmt.Errorf("change stream: %w", err)
		}
		r.entryHash = d.EntryHash
		r.saver.changed(r.version(), &d, payload)
	}
	r.seq = d.Seq
	return nil
}

func (f *follower) heartbeat(payload []byte) error {
	var h heartbeat
	if err := f.dec.Value(payload, &h); err != nil {
		return err
	}
	f.r.mu.Lock()
	// A leader that stops may no longer know when it led, so an older contact than the known one says nothing.
	if contact := time.Now().Add(-h.Lag); contact.After(f.r.contact) {
		f.r.contact = contact
	}
	f.r.mu.Unlock()
	f.source.exact.Store(h.Exact)
	f.stale = h.Lag > StaleAfter
	f.leader(h.Leader)
	if f.clock != nil {
		f.clock(h.Now)
	}
	return nil
}
