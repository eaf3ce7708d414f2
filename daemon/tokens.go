package daemon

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
	tokenDefault  = "default"
	tokenRecovery = "agent_recovery"
	tokenDNS      = "dns"
)

// tokens are this agent's own: those of the configuration, and those that clients have set by API, which come first.
type tokens struct {
	file    datadir.File // without a path, those set by API are forgotten at the end
	changed signal.Broadcast

	valid atomic.Pointer[map[string]string] // both maps in one, for requests

	mu         sync.Mutex // guards the maps
	configured map[string]string
	set        map[string]string
}

// takeOverTokens copies the tokens that Consul has persisted, before the first start only: later
// they would change the permissions of an agent that works without them.
func takeOverTokens(c *options.Config, log *slog.Logger) error {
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

// newTokens reads the tokens that an earlier run has kept.
func newTokens(c *options.Config, log *slog.Logger) (*tokens, error) {
	t := &tokens{set: map[string]string{}}
	t.configure(c.ACL.Tokens)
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

// configure replaces the tokens of the configuration.
func (t *tokens) configure(c options.ACLTokens) {
	t.mu.Lock()
	t.configured = map[string]string{tokenDefault: c.Default, tokenRecovery: c.Recovery, tokenDNS: c.DNS}
	t.publish()
	t.mu.Unlock()
}

// publish puts a change of the maps into force.
func (t *tokens) publish() {
	valid := maps.Clone(t.configured)
	maps.Copy(valid, t.set)
	t.valid.Store(&valid)
	t.changed.Fire()
}

func (t *tokens) get(kind string) string { return (*t.valid.Load())[kind] }

// UserToken is for requests without a token.
func (t *tokens) UserToken() string { return t.get(tokenDefault) }

// Recovery tells whether secret is the token that controls this agent without servers.
func (t *tokens) Recovery(secret string) bool {
	own := t.get(tokenRecovery)
	return own != "" && subtle.ConstantTimeCompare([]byte(own), []byte(secret)) == 1
}

// SetToken replaces the token of a kind; an empty one removes what the API has set.
func (t *tokens) SetToken(kind, token string) error {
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
func (t *tokens) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Keys(t.set)), " ")
}
