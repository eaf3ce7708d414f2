// Package dnsview is the catalog as an agent's DNS sees it: limited to what its token may read, corrected while there is
// no leader, and extended to other datacenters.
package dnsview

import (
	"context"
	"log/slog"
	"net/http"

	"berth/agent"
	"berth/daemon/internal/agenttoken"
	"berth/dnsproxy"
	"berth/internal/client"
	"berth/registrator"
	"berth/store"
)

// Config names the parts from which DNS gets its answers.
type Config struct {
	Logger           *slog.Logger
	Node, Datacenter string
	Policy           string // acl.dns

	Store  *store.Store
	Agent  *agent.Agent
	Docker *registrator.Registrator // nil: containers are not registered
	Tokens *agenttoken.Tokens

	// These lead to the agent's own API: with its own permissions, and with those of a token.
	AsAgent, AsUser http.Handler
}

// Source is what the DNS server of an agent answers from.
type Source struct {
	local  *localInstances
	access *dnsAccess
	remote *remote
}

// New starts nothing. Call Attach before its loops run.
func New(cfg Config) *Source {
	local := &localInstances{node: cfg.Node, store: cfg.Store, agent: cfg.Agent, docker: cfg.Docker}
	access := &dnsAccess{log: cfg.Logger, store: cfg.Store, tokens: cfg.Tokens, view: local.view, known: make(chan struct{})}
	access.now.Store(new(dnsRights)) // nothing may be read before the first look
	access.policy.Store(&cfg.Policy)
	return &Source{local, access, &remote{
		agent: client.InProcess(cfg.AsAgent), user: client.InProcess(cfg.AsUser),
		now: &access.now, local: local, datacenter: cfg.Datacenter,
	}}
}

// Attach names the server that is told of changes, and gives it the hosts that had failed in the last run.
func (s *Source) Attach(dns *dnsproxy.Server, dataDir string) {
	s.local.dns, s.access.dns = dns, dns
	s.local.recallFailedHosts(dataDir)
}

// Readable returns the catalog as far as the token for DNS may read it. It never blocks.
func (s *Source) Readable() dnsproxy.View { return s.access.current() }

// Whole is Readable without regard to that token.
func (s *Source) Whole() dnsproxy.View { return s.local.view() }

// Remote answers for other datacenters and prepared queries.
func (s *Source) Remote() dnsproxy.Remote { return s.remote }

// Known is closed once Readable follows the stored tokens.
func (s *Source) Known() <-chan struct{} { return s.access.known }

// SetPolicy replaces acl.dns. It takes effect with the next change of the agent's tokens.
func (s *Source) SetPolicy(policy string) { s.access.policy.Store(&policy) }

// FollowToken keeps Readable in step with the token for DNS, until ctx ends.
func (s *Source) FollowToken(ctx context.Context) error { return s.access.run(ctx) }

// FollowInstances shows this host's present instances while no leader can write them, until ctx ends.
func (s *Source) FollowInstances(ctx context.Context) error { return s.local.run(ctx) }

// FollowFailedHosts tells the server of failed hosts while no leader can mark them, until ctx ends.
func (s *Source) FollowFailedHosts(ctx context.Context) error {
	return s.local.followFailedHosts(ctx)
}
