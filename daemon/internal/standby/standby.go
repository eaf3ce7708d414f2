// Package standby keeps port 53 answering while no agent does.
//
// The standby is a process of its own. It has copies of the agent's DNS sockets, so that no query is refused when one of the
// two ends, and reads them only while no agent says that it does. It forwards by the Rules that the last working agent has
// saved. Queries for the catalog get no response while an agent is expected, so that they are repeated, and else SERVFAIL.
package standby

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"berth/dnsproxy"
	"berth/internal/datadir"
	"berth/internal/host/sdnotify"
	"berth/internal/signal"
)

// Both waits are shorter than the 5 s after which a resolver repeats a query.
const (
	// restartWait is how long queries wait for the next agent after a restart or a crash. Replacing a container takes
	// seconds, and Docker's resolver gives up after 4 s.
	restartWait = 3500 * time.Millisecond
	// frozenAfter is how long an agent may be silent.
	frozenAfter = 4 * time.Second
	// busyWait is how long a second agent waits for the connection of the first to end.
	busyWait = time.Second
)

// expectFor is how long after those waits a late agent may still get the repeated queries for services.
const expectFor = 10 * time.Second

// Config is what the standby needs.
type Config struct {
	Log    *slog.Logger
	Socket string       // at which agents connect
	Rules  datadir.File // which the agent saves
	// Addrs are where the host and its containers send queries. The standby also keeps the agent's other addresses with
	// these ports.
	Addrs []string
	// Program is the installed executable, which an upgrade or a rollback replaces. "": it is not watched.
	Program string
}

type standby struct {
	Config
	sockets dnsproxy.SocketStore
	rules   Rules       // the last that could be read
	due     *time.Timer // fires when the standby has to take over
	stopDNS func()      // nil while it does not read
	late    expectation

	agent     *conn        // nil: none is connected
	messages  chan message // of the agent; closed when its connection ends
	agentTook bool         // it has the sockets
	agentRead bool         // it has got as far as reading queries
}

// Run is the standby. It returns when ctx ends, and when the installed program has to take its place.
func Run(ctx context.Context, cfg Config) error {
	_ = os.Remove(cfg.Socket) // of an earlier run; if it stays, Listen says so
	l, err := net.ListenUnix(network, &net.UnixAddr{Name: cfg.Socket, Net: network})
	if err != nil {
		return fmt.Errorf("listen for the agent: %w", err)
	}
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer func() { _ = l.Close() }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	agents, programs := make(chan *conn), make(chan program)
	helpers.Go(func() { accept(l, agents) })
	helpers.Go(func() { watchProgram(ctx, cfg.Program, programs) })

	s := &standby{Config: cfg, sockets: new(sdnotify.FDStore), due: time.NewTimer(restartWait)}
	if isFree(cfg.Addrs[0]) { // as at boot
		s.due.Reset(0)
	}
	defer s.keep(nil)
	defer s.stop()
	defer s.hangUp()
	s.loop(ctx, agents, programs)
	return nil
}

func (s *standby) loop(ctx context.Context, agents <-chan *conn, programs <-chan program) {
	for installed, newAgent := broken, false; ; {
		next := agents
		if s.agent != nil {
			next = nil
		}
		select {
		case <-ctx.Done():
			return
		case c := <-next:
			s.attach(c)
			newAgent = true
		case m, ok := <-s.messages:
			if ok {
				s.handle(m)
			} else {
				s.agentEnded()
			}
		case <-s.due.C:
			if s.agentTook { // it is frozen, and asks for the sockets again when it wakes
				s.late.expect(expectFor)
				s.hangUp()
			}
			s.start(ctx)
		case installed = <-programs:
			newAgent = false
		}
		// An upgrade waits until its agent works, which holds the port while systemd starts the new standby.
		if installed == withoutStandby || installed == withStandby && newAgent && s.agentRead {
			s.Log.Info("ending, because berth was replaced", "program", s.Program)
			return
		}
	}
}

func isFree(addr string) bool {
	l, err := net.Listen("tcp", addr)
	return err == nil && l.Close() == nil
}

// accept refuses an agent while another is connected.
func accept(l *net.UnixListener, agents chan<- *conn) {
	for {
		c, err := l.AcceptUnix()
		if err != nil {
			return
		}
		select {
		case agents <- &conn{c}:
		case <-time.After(busyWait):
			_ = c.Close()
		}
	}
}

func (s *standby) attach(c *conn) {
	messages := make(chan message)
	s.agent, s.messages = c, messages
	go func() { // hangUp ends it
		defer close(messages)
		for {
			m, err := c.receive()
			if err != nil {
				return
			}
			messages <- m
		}
	}()
}

func (s *standby) hangUp() {
	if s.agent == nil {
		return
	}
	s.agent.close()
	for m := range s.messages {
		m.sockets.close()
	}
	s.agent, s.messages, s.agentTook, s.agentRead = nil, nil, false, false
}

func (s *standby) handle(m message) {
	defer m.sockets.close()
	switch m.text {
	case msgTake:
		s.stop()
		s.agentTook = true
		s.due.Reset(frozenAfter)
		if err := s.agent.sendSockets(s.sockets); err != nil {
			s.agentEnded()
		}
	case msgEnd:
		s.keep(m.sockets)
	case msgAlive:
		s.agentRead = true
		s.due.Reset(frozenAfter)
	case msgYield:
		s.late.expect(0)
		s.due.Reset(0)
		s.hangUp()
	}
}

// agentEnded does not wait for the successor of an agent that has read nothing: it may fail in the same way, again and again.
func (s *standby) agentEnded() {
	if s.agentRead {
		s.late.expect(restartWait + expectFor)
		s.due.Reset(restartWait)
	} else {
		s.due.Reset(0)
	}
	s.hangUp()
}

// keep replaces the sockets by those of set that have the resolver's port.
func (s *standby) keep(set socketSet) {
	for _, addr := range s.sockets.Names() {
		_ = s.sockets.Remove(addr) // nobody is notified, so it cannot fail
	}
	for addr := range set {
		if !s.serves(addr) {
			continue
		}
		if err := set.copyTo(s.sockets, addr); err != nil {
			s.Log.Warn("the agent's sockets cannot be kept", "addr", addr, "err", err)
		}
	}
}

func (s *standby) serves(addr string) bool {
	port := func(text string) uint16 {
		at, _ := netip.ParseAddrPort(text)
		return at.Port()
	}
	return slices.ContainsFunc(s.Addrs, func(own string) bool { return port(own) == port(addr) })
}

// start begins to read the sockets, and binds those that are missing.
func (s *standby) start(ctx context.Context) {
	if s.stopDNS != nil {
		return
	}
	if rules, ok := loadRules(s.Rules, s.Log); ok {
		s.rules = rules
	}
	addrs := slices.Concat(s.Addrs, s.sockets.Names(), s.rules.Addrs)
	addrs = slices.DeleteFunc(addrs, func(addr string) bool { return !s.serves(addr) })
	catalog := awaited{s.rules.noCatalog(), &s.late}
	view := func() dnsproxy.View { return catalog }
	server, err := s.rules.newServer(dnsproxy.Config{Logger: s.Log, View: view, OptionalAddrs: addrs, Sockets: s.sockets})
	if err != nil {
		s.Log.Error("names cannot be forwarded, trying again", "err", err)
		s.due.Reset(restartWait)
		return
	}
	s.Log.Info("no agent answers: forwarding outside names", "addrs", server.Addrs())
	s.stopDNS = signal.Start(ctx, func(ctx context.Context) {
		if err := server.Run(ctx); err != nil {
			s.Log.Error("forwarding has ended", "err", err)
		}
	})
}

// stop finishes the queries in flight, and leaves further ones in the sockets.
func (s *standby) stop() {
	if s.stopDNS != nil {
		s.stopDNS()
		s.stopDNS = nil
		s.Log.Info("forwarding has stopped")
	}
}
