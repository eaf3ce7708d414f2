// Package registry keeps the services of this host's containers registered at an agent that runs by itself: a berth or a
// Consul agent, by its HTTP API.
package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/host/sockets"
	"berth/internal/signal"
	"berth/internal/text/servicename"
)

// answerTime is how long the agent may take to say who it is. An agent that hangs must soon be in the log.
const answerTime = 10 * time.Second

// Config of a Sink. All fields are required, except Cleanup.
type Config struct {
	Logger  *slog.Logger
	Agent   *client.Client
	Node    string        // name of this host: several hosts may register at one agent
	Resync  time.Duration // between two comparisons with what the agent has
	Retry   time.Duration // pause before the next attempt when the agent does not answer
	Cleanup bool          // also remove what gliderlabs/registrator has left behind on this host
}

// Sink is a registrator.Sink. Replace takes the set of services, and Run makes the agent have exactly this set.
type Sink struct {
	cfg     Config
	changed chan struct{}
	refused map[string]string // service ID -> error that was logged
	double  bool              // the agent watches the same engine
	sent    map[string]string // service ID -> metaOwner, of what this program keeps registered
	cleaned bool              // the leftovers of former runs are removed
	rival   bool              // another program registers services for this host's name, and the log says so
	denied  error             // a write of this comparison that the token does not allow

	pendingDrains map[containerPort]knownCheck // see noteDrains

	mu      sync.Mutex // guards the fields below
	desired []berth.ServiceDefinition
	handed  bool // Replace was called: before that nothing is removed
	address netip.Addr
	trouble error // why the last comparison failed, or what the agent denied in it
}

// New makes a Sink. It does not talk to the agent.
func New(cfg Config) *Sink {
	return &Sink{cfg: cfg, changed: make(chan struct{}, 1), refused: map[string]string{}, sent: map[string]string{}}
}

// Replace implements registrator.Sink.
func (s *Sink) Replace(_ string, desired []berth.ServiceDefinition) error {
	s.mu.Lock()
	s.desired, s.handed = desired, true
	s.mu.Unlock()
	signal.Wake(s.changed)
	return nil
}

// Address is this host's address for published ports: the agent's own one if the agent runs on this host, else the one from
// which this host reaches others.
func (s *Sink) Address() netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.address
}

// Connect waits until the agent answers. It tries once and attempts times more; -1 is for ever.
func (s *Sink) Connect(ctx context.Context, attempts int) error {
	for n := 0; ; n++ {
		_, err := s.self(ctx)
		if err == nil || ctx.Err() != nil || n == attempts {
			return err
		}
		if n == 0 {
			s.warn(err)
		}
		_ = backoff.Sleep(ctx, s.cfg.Retry)
	}
}

// Trouble says why services may be missing at the agent: it does not answer now, or the last
// comparison has failed, or the token may not write.
func (s *Sink) Trouble(ctx context.Context) error {
	if _, err := s.self(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.trouble
}

func (s *Sink) warn(err error) {
	text := "the agent does not answer, trying again until it does"
	if errors.As(err, new(*client.StatusError)) {
		text = "the agent refuses requests, trying again"
	}
	s.cfg.Logger.Warn(text, "err", err)
}

// Run compares after each change and regularly, until ctx ends.
func (s *Sink) Run(ctx context.Context) error {
	failing, renewed := false, time.Time{}
	for ctx.Err() == nil {
		began, pause := time.Now(), s.cfg.Resync
		renew := began.Sub(renewed) >= s.cfg.Resync
		s.denied = nil
		err := s.Compare(ctx, renew)
		s.mu.Lock()
		s.trouble = cmp.Or(err, s.denied)
		s.mu.Unlock()
		switch {
		case err != nil:
			if !failing && ctx.Err() == nil {
				s.warn(err)
			}
			pause = s.cfg.Retry
		case failing:
			s.cfg.Logger.Info("the agent answers again")
		}
		if len(s.pendingDrains) > 0 { // these instances get requests meanwhile
			pause = s.cfg.Retry
		}
		failing = err != nil
		if renew && !failing {
			renewed = began
		}
		_ = backoff.SleepOr(ctx, pause, s.changed) // the loop sees the end of ctx
	}
	return nil
}

// self asks who the agent is, and returns the ID of the Docker engine that the agent watches itself, if any.
func (s *Sink) self(ctx context.Context) (engine string, err error) {
	var self struct {
		Member struct{ Addr string }
		Stats  map[string]map[string]string
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	err = s.cfg.Agent.Get(ctx, "/v1/agent/self", nil, &self)
	if err != nil && !client.HasStatus(err, 403) { // the token need not have the right to read this
		return "", brief(err)
	}
	address, _ := netip.ParseAddr(self.Member.Addr)
	if address.IsLoopback() || !sockets.IsHost(address) { // an agent in a container has another address than this host
		address = outward()
	}
	s.mu.Lock()
	s.address = address
	s.mu.Unlock()
	return self.Stats["docker"]["engine"], nil
}

// outward is the address from which this host reaches other networks, loopback without any. No packet is sent: the kernel only
// chooses the route.
func outward() netip.Addr {
	for _, remote := range []string{"192.0.2.1:9", "[2001:db8::1]:9"} {
		if c, err := net.Dial("udp", remote); err == nil {
			c.Close()
			return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
		}
	}
	return netip.MustParseAddr("127.0.0.1")
}

// brief leaves out the advice for users of berth's commands.
func brief(err error) error {
	var op *net.OpError
	if errors.As(err, &op) {
		return op
	}
	return err
}

const (
	// metaOwner is the metadata by which a Sink knows its services again: <node>/<hash of the registration>-<container>.
	// Clients of the API cannot set keys that begin with berth.MetaPrefix.
	metaOwner = apitypes.MetaRegistrator
	// statusTTL is how long a status that Docker gave counts when this program does not run any more.
	statusTTL = berth.Duration(24 * time.Hour)
)

// formerID is a service ID of gliderlabs/registrator.
var formerID = regexp.MustCompile(`^([^:]+):[^:]+:[0-9]+(:udp)?$`)

// check is a check as agents read it in a service.
type check struct {
	CheckID string
	berth.CheckDefinition
}

// registration is a service as agents read it.
type registration struct {
	berth.ServiceDefinition
	Checks []check `json:",omitempty"`
}

// register makes the registration of d. What the registrator says of a container becomes a check with a time limit.
func (s *Sink) register(d *berth.ServiceDefinition) registration {
	r := registration{ServiceDefinition: *d}
	r.ServiceDefinition.Checks, r.Meta = nil, map[string]string{}
	for k, v := range d.Meta {
		if !strings.HasPrefix(k, berth.MetaPrefix) {
			r.Meta[k] = v
		}
	}
	for _, c := range d.Checks {
		out := check{c.ID, *c}
		out.ID, out.ServiceID, out.ForeignTargets, out.Backend = "", "", false, ""
		if c.Passive {
			out.Passive, out.Type, out.Output, out.Status, out.TTL = false, "", "", "", statusTTL
		}
		r.Checks = append(r.Checks, out)
	}
	text, _ := json.Marshal(r) // plain data
	h := fnv.New64a()
	h.Write(text)
	r.Meta[metaOwner] = fmt.Sprintf("%s/%x-%s", s.cfg.Node, h.Sum64(), d.Meta[berth.MetaContainer])
	for i, c := range d.Checks { // after the hash: a new status alone needs no new registration
		r.Checks[i].Status = c.Status
	}
	return r
}

// known is what the agent has.
type known struct {
	services map[string]struct{ Meta map[string]string }
	checks   map[string]knownCheck
}

type knownCheck struct {
	ServiceID, Status, Output, Notes string
	Until                            int64
}

// watches reports whether the agent watches this Docker engine itself. If the token may not read what the agent says of itself
// (said is empty), its services tell.
func (k *known) watches(engine, said string) bool {
	if engine == "" || engine == said {
		return engine != ""
	}
	for _, x := range k.services {
		if x.Meta[berth.MetaEngine] == engine {
			return true
		}
	}
	return false
}

// Compare registers what the agent lacks, updates what differs and removes what no container wants. With renew the agent also
// gets each status of Docker again, so that none expires. The error says that the agent does not answer.
func (s *Sink) Compare(ctx context.Context, renew bool) error {
	s.mu.Lock()
	desired, handed := s.desired, s.handed
	s.mu.Unlock()
	if !handed {
		return nil
	}
	engine, err := s.self(ctx)
	if err != nil {
		return err
	}
	var have known
	if err := s.cfg.Agent.Get(ctx, "/v1/agent/services", nil, &have.services); err != nil {
		return brief(err)
	}
	if err := s.cfg.Agent.Get(ctx, "/v1/agent/checks", nil, &have.checks); err != nil {
		return brief(err)
	}
	double := len(desired) > 0 && have.watches(desired[0].Meta[berth.MetaEngine], engine)
	if double {
		desired = nil
		if !s.double {
			s.cfg.Logger.Error("the agent watches this Docker engine itself and has registered its containers: stop this registrator, it does nothing here")
		}
	}
	s.double = double
	s.noteDrains(desired, &have)
	wanted := map[string]string{} // folded ID -> ID
	for i := range desired {
		wanted[servicename.Fold(desired[i].ID)] = desired[i].ID
		if err := s.judge(desired[i].ID, s.keep(ctx, &desired[i], &have, renew)); err != nil {
			return err
		}
	}
	for id, x := range have.services {
		// berth's agent has just replaced another spelling of a wanted ID. Consul's lists both at the next comparison.
		spelling, stays := wanted[servicename.Fold(id)]
		if _, listed := have.services[spelling]; listed {
			stays = spelling == id
		}
		if stays || !s.own(id, x.Meta) {
			continue
		}
		if s.cleaned && s.sent[id] == "" && s.refused[id] == "" { // new, and not from here
			s.warnRival(id)
			continue
		}
		if err := s.judge(id, s.cfg.Agent.Put(ctx, "/v1/agent/service/deregister/"+client.Segment(id), nil, nil, nil)); err != nil {
			return err
		}
		delete(s.sent, id)
	}
	s.cleaned = true
	return nil
}

func (s *Sink) warnRival(id string) {
	if !s.rival {
		s.rival = true
		s.cfg.Logger.Warn("another program registers services for this host's name at the agent: stop one of them, or give each host a name of its own (node_name)", "id", id)
	}
}

// own reports whether a service is of this host's containers.
func (s *Sink) own(id string, meta map[string]string) bool {
	if owner := meta[metaOwner]; owner != "" {
		return owner[:strings.LastIndex(owner, "/")+1] == s.cfg.Node+"/"
	}
	former := formerID.FindStringSubmatch(id)
	return s.cfg.Cleanup && former != nil && former[1] == s.cfg.Node && meta[berth.MetaSource] == ""
}

// keep registers d if the agent has it not, or another version, and passes on what Docker says of the container.
func (s *Sink) keep(ctx context.Context, d *berth.ServiceDefinition, have *known, renew bool) error {
	r := s.register(d)
	owner := r.Meta[metaOwner]
	now, there := have.services[d.ID]
	if there && now.Meta[metaOwner] != owner && s.sent[d.ID] == owner {
		s.warnRival(d.ID)
	}
	fresh := now.Meta[metaOwner] != owner ||
		slices.ContainsFunc(d.Checks, func(c *berth.CheckDefinition) bool { _, ok := have.checks[c.ID]; return !ok })
	if fresh {
		s.sent[d.ID] = "no answer yet" // the agent may have it all the same
		if err := s.put(ctx, d, r, have); err != nil {
			return err
		}
	}
	s.sent[d.ID] = owner
	if err := s.moveDrain(ctx, d); err != nil {
		return err
	}
	for _, c := range d.Checks {
		if now := have.checks[c.ID]; !c.Passive || !fresh && !renew && now.Status == c.Status && now.Output == c.Output {
			continue
		}
		if err := s.cfg.Agent.Put(ctx, "/v1/agent/check/update/"+client.Segment(c.ID), nil, struct{ Status, Output string }{c.Status, c.Output}, nil); err != nil {
			return err
		}
	}
	for id, c := range have.checks { // others may have added checks, such as a maintenance: these stay
		check, service := servicename.Fold(id), servicename.Fold(d.ID)
		own := strings.HasPrefix(check, berth.DockerCheckPrefix+service) || strings.HasPrefix(check, "service:"+service)
		if c.ServiceID != d.ID || !own || slices.Contains(d.CheckIDs(), id) {
			continue
		}
		err := s.cfg.Agent.Put(ctx, "/v1/agent/check/deregister/"+client.Segment(id), nil, nil, nil)
		if err != nil && !client.HasStatus(err, http.StatusNotFound) { // it may have gone with another container
			return err
		}
	}
	return nil
}

// judge returns the error of a request if the agent did not answer. If the agent refused a service, the others go on.
func (s *Sink) judge(id string, err error) error {
	if err == nil {
		delete(s.refused, id)
		return nil
	}
	if !errors.As(err, new(*client.StatusError)) {
		return brief(err)
	}
	if client.HasStatus(err, http.StatusForbidden) {
		s.denied = fmt.Errorf("service %s: %w", id, err)
	}
	if why := err.Error(); s.refused[id] != why {
		s.refused[id] = why
		s.cfg.Logger.Error("the agent refuses a service, trying again at the next comparison", "id", id, "err", err)
	}
	return nil
}
