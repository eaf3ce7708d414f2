// Package clitoken keeps the ACL token that the agent injects into the requests of root's commands. The commands never
// have the token, so they cannot send it elsewhere.
//
// The servers issue and revoke the token. One file in the data directory caches it for times without a reachable server.
package clitoken

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/text/textfile"
)

const minRetry = 250 * time.Millisecond

// Issuer requests this host's tokens from the servers.
type Issuer interface {
	CLIToken(ctx context.Context, known string) (secret string, err error)
	WANToken(ctx context.Context, local string, wait bool) string
	EndCLIToken(ctx context.Context) error
}

// Cluster signals the events after which the token is validated again.
type Cluster interface {
	RightsChanged() <-chan struct{}
	LeaderChanged() <-chan struct{}
}

// Config describes the agent whose token is kept.
type Config struct {
	Log                 *slog.Logger
	DataDir, Datacenter string
	Server              bool
	Issuer              Issuer
	Cluster             Cluster
}

// Token is safe for concurrent use.
type Token struct {
	cfg     Config
	file    datadir.File
	leaving atomic.Bool // for good, not for a shutdown

	mu     sync.Mutex // guards secret and the file
	secret string
}

// Load reads the token of the last run.
func Load(cfg Config) *Token {
	t := &Token{cfg: cfg, file: datadir.CLIToken.In(cfg.DataDir)}
	_, _ = t.file.Load(cfg.Log, func(text []byte) error { // a missing or corrupt token is replaced
		t.secret = textfile.Token(text)
		return nil
	})
	return t
}

// Ready reports whether root's commands work without a token of their own. t may be nil.
func (t *Token) Ready(aclsOff bool) bool { return t != nil && (t.known() != "" || aclsOff) }

func (t *Token) known() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.secret
}

// current replaces a token that was deleted, or that a restored snapshot does not have.
func (t *Token) current(ctx context.Context) (string, error) {
	known := t.known()
	if t.leaving.Load() {
		return known, nil
	}
	secret, err := t.cfg.Issuer.CLIToken(ctx, known)
	if err != nil || secret == known {
		return t.known(), err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.secret = secret
	if err := t.file.Save(secret + "\n"); err != nil {
		t.cfg.Log.Warn("the token of root's commands cannot be saved for the next start", "err", err)
	}
	return secret, nil
}

// ForRequest returns the token that is valid where r will run, or "".
func (t *Token) ForRequest(r *http.Request) string {
	secret, _ := t.current(r.Context()) // without one, the API says what is missing
	query := r.URL.Query()
	elsewhere := cmp.Or(query.Get("datacenter"), query.Get("dc"), t.cfg.Datacenter) != t.cfg.Datacenter
	if secret == "" || !elsewhere && !t.cfg.Server {
		return secret
	}
	toPrimary := r.Method != http.MethodGet && strings.HasPrefix(r.URL.Path, "/v1/acl/")
	return t.cfg.Issuer.WANToken(r.Context(), secret, elsewhere || toPrimary)
}

// MarkLeaving records that the coming leave ends this host's membership. t may be nil.
func (t *Token) MarkLeaving() {
	if t != nil {
		t.leaving.Store(true)
	}
}

// RevokeIfLeaving revokes the token after MarkLeaving. t may be nil.
func (t *Token) RevokeIfLeaving(ctx context.Context) {
	if t == nil || !t.leaving.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if err := t.cfg.Issuer.EndCLIToken(ctx); err != nil {
		t.cfg.Log.Warn("root's token stays valid until the servers forget this host; `berth remove` there ends it now",
			"err", err)
	}
}

// Keep fetches the token ahead of its use, until ctx ends. On a first server that also bootstraps the ACLs.
func (t *Token) Keep(ctx context.Context) {
	pause := backoff.Backoff{Min: minRetry, Max: 10 * time.Second}
	for ctx.Err() == nil {
		changed, wait := t.cfg.Cluster.RightsChanged(), time.Hour
		switch _, err := t.current(ctx); {
		case errors.Is(err, berth.ErrNoLeader): // nobody was asked
			changed, wait = t.cfg.Cluster.LeaderChanged(), minRetry
		case err != nil:
			t.cfg.Log.Debug("get the token of root's commands", "err", err)
			wait = pause.Next()
		default:
			pause.Reset()
		}
		_ = backoff.SleepOr(ctx, wait, changed)
	}
}
