//go:build fault

package fault

import (
	"bufio"
	"bytes"
	"compress/flate"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	wire "berth/store/command"
	"berth/store/reach"
	"berth/store/transport"
)

// fleet is many hosts in this process. To servers they look like client agents that gossip does not know: each has its own
// connections, follows a change stream and waits for requests. They do not keep the catalog.
type fleet struct {
	c     *Cluster
	tls   *transport.KeyTLS
	hosts []*simulated
	bytes atomic.Int64  // of all change streams
	known sync.Map      // steps of packed frames, by checksum
	dials chan struct{} // bounds the threads that wait in another namespace

	leader atomic.Pointer[host] // gets the reports
	stored place                // what a new host has on its disk

	ctx     context.Context // of the hosts that run
	stop    context.CancelFunc
	running sync.WaitGroup
}

func newFleet(c *Cluster, key []byte) (*fleet, error) {
	keyTLS, err := transport.NewKeyTLS(func() [][]byte { return [][]byte{key} })
	f := &fleet{c: c, tls: keyTLS, dials: make(chan struct{}, 8)}
	f.boot()
	return f, err
}

// boot starts all hosts.
func (f *fleet) boot() {
	f.ctx, f.stop = context.WithCancel(f.c.t.Context())
	for _, h := range f.hosts {
		f.running.Go(func() { h.run(f.ctx) })
	}
}

// grow adds hosts until there are n, and starts them.
func (f *fleet) grow(n int) {
	for len(f.hosts) < n {
		h := &simulated{fleet: f, name: fmt.Sprintf("host-%d", len(f.hosts)), now: f.stored}
		f.hosts = append(f.hosts, h)
		f.running.Go(func() { h.run(f.ctx) })
	}
}

// powerCut ends all hosts. At the next boot they have what they had saved, or nothing.
func (f *fleet) powerCut(disks bool) {
	f.stop()
	f.running.Wait()
	f.bytes.Store(0)
	for i, h := range f.hosts {
		f.hosts[i] = &simulated{fleet: f, name: h.name}
		if disks {
			f.hosts[i].now = place{Index: h.saved.Index, Mark: h.saved.Mark}
		}
	}
}

// connect returns what an agent reaches servers with, from the network of the first client agent.
func (f *fleet) connect() *transport.Transport {
	return transport.New(transport.Config{Logger: slog.New(slog.DiscardHandler), TLS: f.tls, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		f.dials <- struct{}{}
		defer func() { <-f.dials }()
		return dialIn(ctx, f.c.clients[0].ns, "tcp", addr)
	}})
}

// pick returns the port of any server but avoid.
func (f *fleet) pick(avoid string) string {
	for {
		if addr := f.c.servers[rand.IntN(len(f.c.servers))].addr() + ":8300"; addr != avoid {
			return addr
		}
	}
}

// place is how far a host has come in a change stream. The frames that say so have these fields, and others.
type place struct {
	Feed       string
	Resumed    bool
	Seq, Index uint64
	Mark       uint64
}

// step is a frame without its rows.
type step struct {
	kind byte
	place
}

// Types of frames, as `store/replica` has them.
const (
	frameHello     = 1
	frameRecords   = 2
	frameEnd       = 3
	frameHeartbeat = 5
	framePacked    = 6
)

// read returns the steps of one frame.
func (f *fleet) read(kind byte, payload []byte) (steps []step, err error) {
	switch kind {
	case frameRecords:
		return nil, nil
	case framePacked: // all hosts get the same, and one reads it
		once, _ := f.known.LoadOrStore(crc32.ChecksumIEEE(payload), sync.OnceValues(func() (steps []step, err error) {
			err = eachFrame(flate.NewReader(bytes.NewReader(payload)), func(kind byte, payload []byte) error {
				more, err := f.read(kind, payload)
				steps = append(steps, more...)
				return err
			})
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return steps, err
		}))
		return once.(func() ([]step, error))()
	}
	s := step{kind: kind}
	var dec wire.Decoder
	err = dec.Value(payload, &s.place)
	return []step{s}, err
}

func eachFrame(r io.Reader, f func(kind byte, payload []byte) error) error {
	in := bufio.NewReader(r)
	head := make([]byte, 5)
	for {
		if _, err := io.ReadFull(in, head); err != nil {
			return err
		}
		payload := make([]byte, binary.BigEndian.Uint32(head)-1)
		if _, err := io.ReadFull(in, payload); err != nil {
			return fmt.Errorf("frame of type %d: %w", head[4], err)
		}
		if err := f(head[4], payload); err != nil {
			return err
		}
	}
}

// simulated is one host of a fleet.
type simulated struct {
	fleet *fleet
	name  string

	diskFull atomic.Bool
	changed  signal.Broadcast // wakes its pusher

	mu                 sync.Mutex // guards the rest
	now, saved         place      // in memory, and on the disk
	feed               string     // of the present stream
	savedAt            time.Time
	came               []arrival
	snapshots, resumed int
}

// arrival is when a host had all changes up to an index.
type arrival struct {
	index uint64
	at    time.Time
}

// run does what `replica.Replica` and `reach.Agent` do on a client agent.
func (h *simulated) run(ctx context.Context) {
	trans := h.fleet.connect()
	defer trans.Close()
	var requests sync.WaitGroup
	defer requests.Wait()
	requests.Go(func() { h.pushReports(ctx, trans) })
	requests.Go(func() {
		a := &reach.Agent{Log: slog.New(slog.DiscardHandler), Node: h.name, API: http.NotFoundHandler(), Pick: h.fleet.pick,
			Changed: func() <-chan struct{} { return nil }, Send: trans.RoundTrip}
		_ = a.Run(ctx)
	})
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: 5 * time.Second}
	for addr := ""; ctx.Err() == nil; {
		addr = h.fleet.pick(addr)
		if h.follow(ctx, trans, addr) {
			pause.Reset()
		}
		_ = pause.Wait(ctx)
	}
}

// follow reads one change stream to its end. live tells whether the host had the whole catalog in between.
func (h *simulated) follow(ctx context.Context, trans *transport.Transport, addr string) (live bool) {
	const firstLimit, silenceLimit = 20 * time.Second, 5 * time.Second
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(firstLimit, cancel)
	defer silence.Stop()
	at := h.now
	resp, err := send(ctx, trans, http.MethodGet, fmt.Sprintf("http://%s/internal/store/replica?packed=1&feed=%s&seq=%d&index=%d&mark=%d",
		addr, at.Feed, at.Seq, at.Index, at.Mark), nil)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	_ = eachFrame(resp.Body, func(kind byte, payload []byte) error {
		silence.Reset(silenceLimit)
		h.fleet.bytes.Add(int64(5 + len(payload)))
		steps, err := h.fleet.read(kind, payload)
		for _, s := range steps {
			live = h.take(s) || live
		}
		return err
	})
	return live
}

// take notes how far a frame brings the host. live tells whether the host has the whole catalog.
func (h *simulated) take(s step) (live bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch s.kind {
	case frameHello:
		h.feed = s.Feed
		if s.Resumed {
			h.now.Feed, h.now.Seq = s.Feed, s.Seq
			h.resumed++
		}
		return s.Resumed
	case frameHeartbeat:
		if time.Since(h.savedAt) > 30*time.Second {
			h.savedAt, h.saved = time.Now(), h.now
		}
		return false
	case frameEnd:
		h.now.Feed = h.feed
		h.snapshots++
	}
	h.now.Seq, h.now.Index, h.now.Mark = s.Seq, s.Index, s.Mark
	h.came = append(h.came, arrival{s.Index, time.Now()})
	return true
}

// position is how far the host has come.
func (h *simulated) position() place {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.now
}

// when is the time at which the host had the change with an index; the zero time: not yet.
func (h *simulated) when(index uint64) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, a := range h.came {
		if a.index >= index {
			return a.at
		}
	}
	return time.Time{}
}

// send sends an agent's request to a server port.
func send(ctx context.Context, trans *transport.Transport, method, url string, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("X-Berth-Via", "lan")
	resp, err := trans.RoundTrip(req)
	if err == nil && resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		err = &statusError{resp.StatusCode, string(text)}
	}
	return resp, err
}

// register writes to the catalog as an agent does, and returns the index of the change.
func register(ctx context.Context, trans *transport.Transport, to *host, all ...*berth.Registration) (index uint64, err error) {
	c := &wire.Catalog{Now: time.Now().UnixNano()}
	for _, r := range all {
		c.Ops = append(c.Ops, berth.CatalogOp{Register: r})
	}
	body, err := wire.Encode(c)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	resp, err := send(ctx, trans, http.MethodPost, "http://"+to.addr()+":8300/internal/store/propose", body)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || len(answer) == 0 {
		return 0, fmt.Errorf("no answer: %w", err)
	}
	type refusal struct{ Text string }
	var result struct {
		Index uint64
		Err   *refusal
		Errs  []*refusal
	}
	var dec wire.Decoder
	err = dec.Value(answer[1:], &result)
	for _, r := range append(result.Errs, result.Err) {
		if r != nil {
			return 0, errors.New(r.Text)
		}
	}
	return result.Index, err
}
