package problems

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/signal"
)

const (
	shadowAge     = 10 * time.Minute
	shadowTimeout = 3 * time.Second
	// wildcardProbe is a label that only a wildcard record answers.
	wildcardProbe = "berth-wildcard-probe"
)

// Resolver is the host's DNS.
type Resolver interface {
	Resolve(ctx context.Context, name, recordType string) (berth.Resolution, error)
	// ShadowedDomains lists the search domains in which a service hides a name.
	ShadowedDomains(service string) []string
}

// Shadows finds the names that a service's short name hides, as grafana hides grafana.corp.example.
// Reports never wait for an upstream: they use the last results. The zero value is ready.
type Shadows struct {
	changed signal.Broadcast

	mu    sync.Mutex
	known map[string]shadow // by service
}

type shadow struct {
	hides   string
	checked time.Time
}

func (s shadow) due() bool { return time.Since(s.checked) > shadowAge }

// Mark sets Hides where it is known, and has Update look up the rest.
func (s *Shadows) Mark(list []Unlabelled) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[string]shadow{}
	for i, u := range list {
		known := s.known[u.Service]
		next[u.Service], list[i].Hides = known, known.hides
		if known.due() {
			s.changed.Fire()
		}
	}
	s.known = next
}

// Wanted returns a channel that is closed when Mark next finds work for Update.
func (s *Shadows) Wanted() <-chan struct{} { return s.changed.Wait() }

// Update looks up the names that are due, and reports whether a result has changed.
func (s *Shadows) Update(ctx context.Context, dns Resolver) (changed bool) {
	s.mu.Lock()
	known := maps.Clone(s.known)
	s.mu.Unlock()
	for service, old := range known {
		if !old.due() {
			continue
		}
		found := shadow{HiddenName(ctx, dns, service), time.Now()}
		s.mu.Lock()
		s.known[service] = found
		s.mu.Unlock()
		changed = changed || found.hides != old.hides
	}
	return changed
}

// HiddenName returns the name in a search domain that a service's short name hides, or "". It blocks.
func HiddenName(ctx context.Context, dns Resolver, service string) string {
	ctx, cancel := context.WithTimeout(ctx, shadowTimeout)
	defer cancel()
	lookup := func(name string) (data []string) {
		result, _ := dns.Resolve(ctx, name, "") // a name that does not resolve is not hidden
		for _, record := range result.Answers {
			data = append(data, record.Data)
		}
		return sortedSet(data)
	}
	for _, domain := range dns.ShadowedDomains(service) {
		name := service + "." + domain
		data := lookup(name)
		if len(data) > 0 && !slices.Equal(data, lookup(service)) &&
			!slices.Equal(data, lookup(wildcardProbe+"."+domain)) {
			return name
		}
	}
	return ""
}
