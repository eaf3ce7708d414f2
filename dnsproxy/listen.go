package dnsproxy

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"berth/dnsproxy/socket"
	"berth/internal/backoff"
	"berth/internal/host/sockets"
)

const (
	bindAgain = 500 * time.Millisecond // pause between tries to bind an address that another program uses
	settle    = 100 * time.Millisecond // the longest pause between two looks at the interfaces
)

// listeners are the bound addresses of a server.
type listeners struct {
	log      *slog.Logger
	optional []string                 // addresses that may be missing; a wildcard's addresses come and go
	failed   map[string]syscall.Errno // optional addresses that could not be bound, and why

	// dynamic, if set, lists further addresses. Those that the host has at the start must be free.
	dynamic func() []string

	filter   func(wanted, bound []string) []string // see Config.Guard; may be nil
	refilter <-chan struct{}
	store    SocketStore // may be nil

	mu     sync.Mutex // guards bound and closed
	bound  []*socket.Binding
	closed bool
}

// listen binds addrs, and of the optional addresses those that can be bound now.
func (l *listeners) listen(addrs, optional []string) error {
	l.failed, l.optional = map[string]syscall.Errno{}, slices.Clone(optional)
	for _, addr := range addrs {
		if socket.Wildcard(addr) {
			l.optional = append(l.optional, addr)
		}
	}
	l.adopt(l.expand(slices.Concat(addrs, optional)))
	adopted := l.list()
	for _, addr := range l.expand(addrs) {
		if slices.ContainsFunc(adopted, func(b *socket.Binding) bool { return b.Asked == addr }) {
			continue
		}
		b, err := l.bind(addr)
		missing := errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)
		if missing && !slices.Contains(addrs, addr) {
			continue // one of a wildcard that is tentative (RFC 4862) or just gone; follow retries
		}
		if err != nil {
			l.close()
			return err
		}
		l.bound = append(l.bound, b)
	}
	permitted, _ := l.applyFilter()
	l.bindOptional(permitted)
	return nil
}

// expand returns what addrs and dynamic stand for now.
func (l *listeners) expand(addrs []string) []string {
	if l.dynamic != nil {
		addrs = slices.Concat(addrs, l.dynamic())
	}
	return socket.Expand(addrs)
}

// list is the addresses bound now.
func (l *listeners) list() []*socket.Binding {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.bound)
}

// has tells whether a question sent to an address would come back to this server.
func (l *listeners) has(addr netip.AddrPort) bool {
	return slices.ContainsFunc(l.list(), func(b *socket.Binding) bool {
		return b.Addr == addr || b.Addr.Port() == addr.Port() && b.Addr.Addr().IsUnspecified() && sockets.IsHost(addr.Addr())
	})
}

func (l *listeners) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	var errs []error
	for _, b := range l.bound {
		errs = append(errs, b.Close())
	}
	return errors.Join(errs...)
}

func (l *listeners) isClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

// applyFilter returns the optional addresses that may be bound now, and releases the others.
func (l *listeners) applyFilter() (permitted []string, released bool) {
	wanted := l.expand(l.optional)
	if l.filter == nil {
		return wanted, false
	}
	var bound []string
	for _, b := range l.list() {
		bound = append(bound, b.Asked)
	}
	permitted = l.filter(wanted, bound)
	for _, b := range l.list() {
		if slices.Contains(wanted, b.Asked) && !slices.Contains(permitted, b.Asked) {
			l.remove(b)
			l.log.Info("dns address released", "addr", b.Addr)
			released = true
		}
	}
	return permitted, released
}

func (l *listeners) remove(b *socket.Binding) {
	b.Close()
	l.unstore(b.Asked)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bound = slices.DeleteFunc(l.bound, func(other *socket.Binding) bool { return other == b })
}

// bindOptional binds those of addrs that are not bound yet, as far as possible, and returns the new ones.
func (l *listeners) bindOptional(addrs []string) []*socket.Binding {
	maps.DeleteFunc(l.failed, func(a string, _ syscall.Errno) bool { return !slices.Contains(addrs, a) })
	var added []*socket.Binding
	have := map[string]bool{}
	for _, b := range l.list() {
		have[b.Asked] = true
	}
	for _, addr := range addrs {
		if have[addr] {
			continue
		}
		b, err := l.bind(addr)
		if err != nil {
			var reason syscall.Errno
			errors.As(err, &reason)
			if last, known := l.failed[addr]; !known || last != reason { // once per reason
				level := slog.LevelWarn
				if reason == syscall.EADDRNOTAVAIL || reason == syscall.EAFNOSUPPORT {
					level = slog.LevelInfo
				}
				l.log.Log(context.Background(), level,
					"dns address cannot be bound now, trying again", "addr", addr, "err", err)
			}
			l.failed[addr] = reason
			continue
		}
		delete(l.failed, addr)
		if !l.add(b) {
			b.Close()
			return added
		}
		added = append(added, b)
	}
	return added
}

// add is false when the server is closed.
func (l *listeners) add(b *socket.Binding) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.bound = append(l.bound, b)
	}
	return !l.closed
}

// follow binds optional addresses when they appear, and calls serve after each change. A socket whose address went away works
// again when the address returns.
func (l *listeners) follow(ctx context.Context, serve func(added []*socket.Binding)) error {
	if len(l.optional) == 0 && l.dynamic == nil {
		return nil
	}
	changed := sockets.Changes(ctx)
	for {
		began := time.Now()
		permitted, released := l.applyFilter()
		if added := l.bindOptional(permitted); len(added) > 0 || released {
			serve(added)
		}
		if backoff.Sleep(ctx, min(settle, sockets.Rest(began))) != nil {
			return nil
		}
		var again <-chan time.Time
		if changed == nil || slices.Contains(slices.Collect(maps.Values(l.failed)), syscall.EADDRINUSE) {
			again = time.After(bindAgain)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-again:
		case <-l.refilter:
		case <-changed:
		}
	}
}
