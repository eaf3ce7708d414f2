// Package agenttoken keeps the ACL tokens that an agent uses itself.
package agenttoken

import (
	"crypto/subtle"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/dropin/consuldir"
	"berth/internal/signal"
)

// Kinds of tokens that the agent uses. Clients may set others, too, which have no use here.
const (
	Default  = "default"
	Recovery = "agent_recovery"
	DNS      = "dns"
)

// Tokens are this agent's own: those of the configuration, and those that clients have set by API, which come first.
type Tokens struct {
	file    datadir.File // without a path, those set by API are forgotten at the end
	Changed signal.Broadcast

	valid atomic.Pointer[map[string]string] // both maps in one, for requests

	mu         sync.Mutex // guards the maps
	configured map[string]string
	set        map[string]string
}

// TakeOver copies the tokens that Consul has persisted, before the first start only: later
// they would change the permissions of an agent that works without them.
func TakeOver(c *options.Config, log *slog.Logger) error {
	dir := datadir.Consul(c.Node.DataDir)
	if !c.ACL.Persist || dir == "" || datadir.Started(c.Node.DataDir) {
		return nil
	}
	set, err := consuldir.Tokens(dir)
	if len(set) == 0 {
		return err
	}
	if err := os.MkdirAll(c.Node.DataDir, 0o755); err != nil {
		return err
	}
	log.Info("taking over Consul's agent tokens", "kinds", slices.Sorted(maps.Keys(set)))
	return datadir.AgentTokens.In(c.Node.DataDir).SaveJSON(set)
}

// Load reads the tokens that an earlier run has kept.
func Load(c *options.Config, log *slog.Logger) (*Tokens, error) {
	t := &Tokens{set: map[string]string{}}
	t.Configure(c.ACL.Tokens)
	if !c.ACL.Persist {
		return t, nil
	}
	t.file = datadir.AgentTokens.In(c.Node.DataDir)
	saved, _, err := datadir.LoadJSON[map[string]string](t.file, log)
	if err != nil {
		return nil, err
	}
	maps.Copy(t.set, saved)
	for kind := range t.set {
		if t.configured[kind] != "" {
			log.Warn("a token that was set by API replaces the configured one", "token", kind, "file", t.file.Path)
		}
	}
	t.publish()
	return t, nil
}

// Configure replaces the tokens of the configuration.
func (t *Tokens) Configure(c options.ACLTokens) {
	t.mu.Lock()
	t.configured = map[string]string{Default: c.Default, Recovery: c.Recovery, DNS: c.DNS}
	t.publish()
	t.mu.Unlock()
}

// publish puts a change of the maps into force.
func (t *Tokens) publish() {
	valid := maps.Clone(t.configured)
	maps.Copy(valid, t.set)
	t.valid.Store(&valid)
	t.Changed.Fire()
}

// Get returns the token of a kind, or "".
func (t *Tokens) Get(kind string) string { return (*t.valid.Load())[kind] }

// UserToken is for requests without a token.
func (t *Tokens) UserToken() string { return t.Get(Default) }

// Recovery tells whether secret is the token that controls this agent without servers.
func (t *Tokens) Recovery(secret string) bool {
	own := t.Get(Recovery)
	return own != "" && subtle.ConstantTimeCompare([]byte(own), []byte(secret)) == 1
}

// SetToken replaces the token of a kind; an empty one removes what the API has set.
func (t *Tokens) SetToken(kind, token string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := maps.Clone(t.set)
	if next[kind] = token; token == "" {
		delete(next, kind)
	}
	if err := t.file.SaveJSON(next); err != nil {
		return fmt.Errorf("the token cannot be kept: %w", err)
	}
	t.set = next
	t.publish()
	return nil
}

// String names the kinds that are set, and no secret.
func (t *Tokens) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Keys(t.set)), " ")
}
