package dnsproxy

import (
	"sync"
	"sync/atomic"
	"time"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/socket"
	"berth/internal/logs"

	"github.com/miekg/dns"
)

// counters are the counts of one reader; readers do not share cache lines.
type counters struct {
	queries, tcp, dropped, refused, limited atomic.Uint64
	zoneHits, zoneMisses, cacheHits         atomic.Uint64
	shed, truncated, trailing               atomic.Uint64
	panics, refusedConns                    atomic.Uint64
	rcodes                                  [7]atomic.Uint64 // the last is all others
	_                                       [64]byte
}

func (c *counters) rcode(r uint16) { c.rcodes[min(int(r), len(c.rcodes)-1)].Add(1) }

// reply counts a reply by its rcode.
func (c *counters) reply(packet []byte) { c.rcode(uint16(packet[3] & 0xf)) }

// waitLimits are the times by which waits are counted.
var waitLimits = [...]time.Duration{
	time.Millisecond, 2 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second,
}

// waits counts questions by how long they waited for other hosts.
type waits struct {
	within [len(waitLimits) + 1]atomic.Uint64 // the last is all others
	total  atomic.Int64
}

func (w *waits) add(took time.Duration) {
	i := 0
	for i < len(waitLimits) && took > waitLimits[i] {
		i++
	}
	w.within[i].Add(1)
	w.total.Add(int64(took))
}

func (w *waits) read() Waits {
	out := Waits{Total: time.Duration(w.total.Load()), Within: map[time.Duration]uint64{}}
	for i := range w.within {
		out.Count += w.within[i].Load()
		if i < len(waitLimits) {
			out.Within[waitLimits[i]] = out.Count
		}
	}
	return out
}

// Waits says how long questions waited for other hosts.
type Waits struct {
	Count  uint64
	Total  time.Duration
	Within map[time.Duration]uint64 // how many waited no longer than the key
}

// stats holds the counters of all readers.
type stats struct {
	upstream, elsewhere waits

	mu       sync.Mutex // guards readers
	readers  []*counters
	panicLog logs.Every
	cutLog   logs.Every
}

// reader makes the counters of a new reader.
func (s *stats) reader() *counters {
	c := &counters{}
	s.mu.Lock()
	s.readers = append(s.readers, c)
	s.mu.Unlock()
	return c
}

// Counts are totals since the server was made.
type Counts struct {
	Queries      uint64 // datagrams and TCP messages
	TCPQueries   uint64
	Dropped      uint64 // no answer: too short, not a query, bad source
	Refused      uint64 // client not allowed
	RateLimited  uint64
	ZoneHits     uint64 // answered from a packed local answer
	ZoneMisses   uint64 // local answer built
	CacheHits    uint64 // answered from the cache of forwarded names
	Shed         uint64 // refused because too many questions wait
	Truncated    uint64 // answers cut for lack of room
	Trailing     uint64 // queries with bytes behind them
	Panics       uint64
	RefusedConns uint64            // TCP connections over the limits
	Rcodes       map[string]uint64 // replies by rcode; OTHER is the rest
}

// Stats is what a server has counted, and what it holds now.
type Stats struct {
	Counts
	forward.Stats

	Waits          map[string]Waits // by where the answer came from, as in the query log: upstream or elsewhere
	InFlight       int              // questions waiting for other hosts
	TCPConns       int
	Answers        int // packed local answers kept
	QueryLogLost   uint64
	SocketDrops    uint64 // datagrams that the kernel dropped because the server was too slow
	ReplicaLag     time.Duration
	ReplicaSynced  bool
	BoundAddresses []string
}

// Stats gives the present counts.
func (s *Server) Stats() Stats {
	st := Stats{
		Stats: s.forwarder.Stats(), InFlight: s.slots.inUse(), TCPConns: s.conns.size(), Answers: s.responses.Len(),
		QueryLogLost: s.queryLog.dropped.Load(), BoundAddresses: s.Addrs(), SocketDrops: socket.Drops(s.listeners.list()),
		Waits: map[string]Waits{"upstream": s.stats.upstream.read(), "elsewhere": s.stats.elsewhere.read()},
	}
	s.stats.mu.Lock()
	readers := append([]*counters(nil), s.stats.readers...)
	s.stats.mu.Unlock()
	st.Rcodes = map[string]uint64{}
	for _, c := range readers {
		st.add(c)
	}
	st.Truncated += st.Cut
	if v := s.view(); v != nil {
		st.ReplicaLag, st.ReplicaSynced = v.Lag(), v.Synced()
	}
	return st
}

func (st *Counts) add(c *counters) {
	for _, p := range []struct {
		to   *uint64
		from *atomic.Uint64
	}{
		{&st.Queries, &c.queries}, {&st.TCPQueries, &c.tcp}, {&st.Dropped, &c.dropped}, {&st.Refused, &c.refused},
		{&st.RateLimited, &c.limited}, {&st.ZoneHits, &c.zoneHits}, {&st.ZoneMisses, &c.zoneMisses},
		{&st.CacheHits, &c.cacheHits}, {&st.Shed, &c.shed}, {&st.Truncated, &c.truncated}, {&st.Trailing, &c.trailing},
		{&st.Panics, &c.panics}, {&st.RefusedConns, &c.refusedConns},
	} {
		*p.to += p.from.Load()
	}
	for i := range c.rcodes {
		if n := c.rcodes[i].Load(); n > 0 {
			name := "OTHER"
			if i < len(c.rcodes)-1 {
				name = dns.RcodeToString[i]
			}
			st.Rcodes[name] += n
		}
	}
}
