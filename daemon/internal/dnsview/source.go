// Package dnsview is the catalog as an agent's DNS sees it: limited to what its token may read, and extended to other
// datacenters.
package dnsview

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"berth"
	"berth/daemon/internal/agenttoken"
	"berth/dnsproxy"
	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/signal"
	"berth/store"
)

// Config names the parts from which DNS gets its answers.
type Config struct {
	Logger           *slog.Logger
	Node, Datacenter string
	Policy           string // acl.dns
	TranslateWAN     bool   // translate_wan_addrs

	Store  *store.Store
	Tokens *agenttoken.Tokens

	// These lead to the agent's own API: with its own permissions, and with those of a token.
	AsAgent, AsUser http.Handler
}

// Source is what the DNS server of an agent answers from.
type Source struct {
	live   *store.Live
	access *dnsAccess
	remote *remote

	domainsChanged chan struct{}
}

// New starts nothing. Call Attach before its loops run.
func New(cfg Config) *Source {
	live := store.LiveOf(cfg.Store)
	view := func() dnsproxy.View { return live.View() }
	access := &dnsAccess{log: cfg.Logger, store: cfg.Store, tokens: cfg.Tokens, view: view, known: make(chan struct{})}
	access.now.Store(new(dnsRights)) // nothing may be read before the first look
	access.policy.Store(&cfg.Policy)
	return &Source{live, access, &remote{
		agent: client.InProcess(cfg.AsAgent), user: client.InProcess(cfg.AsUser),
		now: &access.now, store: cfg.Store, node: cfg.Node, datacenter: cfg.Datacenter, translate: cfg.TranslateWAN,
	}, make(chan struct{}, 1)}
}

// Attach names the server that is told of changes, and gives it the hosts that had failed in the last run.
func (s *Source) Attach(dns *dnsproxy.Server) {
	s.access.dns = dns
	hosts, _ := s.live.Hosts()
	dns.SetFailedHosts(hosts.Failed)
}

// CatalogChanged passes a commit on to the server. It never blocks.
func (s *Source) CatalogChanged(changes []berth.Change) {
	s.access.dns.CatalogChanged(changes)
	if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.All || c.Domains }) {
		signal.Wake(s.domainsChanged)
	}
}

// Domains returns those of `berth domain`.
func (s *Source) Domains() []domains.Domain { return s.access.store.View().Domains() }

// DomainsChanged gets a value once the server knows of a change of Domains. It is for one receiver.
func (s *Source) DomainsChanged() <-chan struct{} { return s.domainsChanged }

// Readable returns the catalog as far as the token for DNS may read it. It never blocks.
func (s *Source) Readable() dnsproxy.View { return s.access.current() }

// Whole is Readable without regard to that token.
func (s *Source) Whole() dnsproxy.View { return s.live.View() }

// Remote answers for other datacenters and prepared queries.
func (s *Source) Remote() dnsproxy.Remote { return s.remote }

// Known is closed once Readable follows the stored tokens.
func (s *Source) Known() <-chan struct{} { return s.access.known }

// SetPolicy replaces acl.dns. It takes effect with the next change of the agent's tokens.
func (s *Source) SetPolicy(policy string) { s.access.policy.Store(&policy) }

// FollowToken keeps Readable in step with the token for DNS, until ctx ends.
func (s *Source) FollowToken(ctx context.Context) error { return s.access.run(ctx) }

// FollowLive tells the server what changes without a commit, until ctx ends: which hosts respond, and what they say.
func (s *Source) FollowLive(ctx context.Context) error {
	for dns := s.access.dns; ; {
		hosts, hostsChanged := s.live.Hosts()
		viewChanged := s.live.Changed()
		var again <-chan time.Time // nothing announces that a server has caught up
		if !s.Whole().Synced() {
			again = time.After(time.Second)
		}
		dns.SetHosts(hosts.Failed, hosts.Suspect)
		dns.CatalogChanged([]berth.Change{{All: true}})
		select {
		case <-ctx.Done():
			return nil
		case <-hostsChanged:
		case <-viewChanged:
		case <-again:
		}
	}
}
