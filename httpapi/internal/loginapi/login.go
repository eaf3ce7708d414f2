package loginapi

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/client"
)

// A login makes this agent inject a token into a browser's requests. Its URL has a code that works once, so the browser's
// history has nothing of use. The page exchanges the code for a session. Both are in this agent's memory only: they need
// neither acl:write nor a leader, which is when the UI is needed most.

const (
	sessionPrefix = "berth-ui-"
	maxLogins     = 100 // for each token

	textLoginOver = "This login has expired or was used before, or is for another host: run `berth ui` again"
	textReadOnly  = "Permission denied: this login is read-only; `berth ui -write` gives one that is not"
)

type login struct {
	web.InjectedToken
	accessor string
	ttl      time.Duration // of the session
	expires  time.Time
}

// logins are the codes and sessions, by their hashes. The zero value is ready.
type logins struct {
	mu  sync.Mutex // guards all
	all map[string]login
}

// add returns the secret of a new entry. Beyond maxLogins, the token loses the one that would end first.
func (ls *logins) add(prefix string, l login, ttl time.Duration) string {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.all == nil {
		ls.all = map[string]login{}
	}
	now, count, first := time.Now(), 0, ""
	maps.DeleteFunc(ls.all, func(_ string, old login) bool { return now.After(old.expires) })
	for hash, old := range ls.all {
		if old.accessor != l.accessor {
			continue
		}
		if count++; first == "" || old.expires.Before(ls.all[first].expires) {
			first = hash
		}
	}
	if count >= maxLogins {
		delete(ls.all, first)
	}
	secret := prefix + rand.Text()
	l.expires = now.Add(ttl)
	ls.all[acl.Hash(secret)] = l
	return secret
}

func (ls *logins) find(secret string, remove bool) (l login, valid bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	hash := acl.Hash(secret)
	if l = ls.all[hash]; remove {
		delete(ls.all, hash)
	}
	return l, time.Now().Before(l.expires)
}

// UseSession replaces a session in the request by its token. At client.PathLogin it stays, and is no valid token, so
// a session cannot prolong itself. Nor is one that has ended.
func (h *Handlers) UseSession(c *web.Call) error {
	secret := c.RequestHeader("X-Consul-Token")
	if !c.Local || !strings.HasPrefix(secret, sessionPrefix) || c.Endpoint.Path == client.PathLogin {
		return nil
	}
	l, valid := h.logins.find(secret, false)
	if !valid {
		return nil
	}
	if l.ReadOnly && !h.cfg.AllowsReader(c.Request) {
		return web.StatusError(http.StatusForbidden, textReadOnly)
	}
	c.Request.Header.Set("X-Consul-Token", l.Token(c.Request))
	c.Request.Header.Set(web.HeaderDefaultToken, "true")
	return nil
}

// Create answers POST /v1/internal/ui/login with a code for the caller's own token.
func (h *Handlers) Create(c *web.Call) (any, error) {
	ttl, err := time.ParseDuration(cmp.Or(c.Form.Get("ttl"), client.LoginDefaultTTL.String()))
	if err != nil || ttl <= 0 || ttl > client.LoginMaxTTL {
		return nil, berth.Invalid("Invalid ttl: give a time such as 30m, at most 24h")
	}
	write, err := c.Form.Flag("write")
	if err != nil {
		return nil, berth.Invalid("Invalid value for ?write")
	}
	if err := c.ResolveToken(); err != nil {
		return nil, err
	}
	if !h.cfg.UI || !c.Local {
		return nil, berth.Invalid("This agent serves no web UI: see ui_config.enabled")
	}
	out, secret := h.cfg.Addresses(), c.Secret
	anonymous := c.Rights.Accessor == berth.ACLAnonymousID
	if anonymous && !c.Rights.DryRun && !c.Rights.Allows(acl.Node, acl.Read, h.cfg.NodeName) {
		return nil, c.Refuse(acl.Node, acl.Read, "")
	}
	if c.Rights.Off || anonymous || !h.cfg.BuiltInUI || c.Request.Header[web.HeaderDefaultToken] != nil {
		return out, nil
	}
	if strings.HasPrefix(c.Rights.Accessor, "unknown:") { // a dry run lets any secret pass
		return nil, berth.ErrACLNotFound
	}
	injected := web.InjectedToken{Token: func(*http.Request) string { return secret }, ReadOnly: !write}
	l := login{InjectedToken: injected, accessor: c.Rights.Accessor, ttl: ttl}
	if host := web.InjectedTokenOf(c.Ctx); host != nil {
		if write && host.ReadOnly {
			return nil, web.StatusError(http.StatusForbidden, "Permission denied: a login that writes needs root or a token")
		}
		l.Token = host.Token
	}
	out.Code = h.logins.add("", l, client.LoginCodeTTL)
	h.cfg.Logger.Info("a login for the web UI was made", "accessor", l.accessor, "write", write, "ttl", ttl)
	return out, nil
}

// Redeem answers PUT /v1/internal/ui/login with the session for a code.
func (h *Handlers) Redeem(c *web.Call) (any, error) {
	var body struct{ Code string }
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	l, valid := h.logins.find(body.Code, true)
	if !valid || strings.HasPrefix(body.Code, sessionPrefix) {
		return nil, berth.Invalid(textLoginOver)
	}
	return struct {
		Session  string
		ReadOnly bool
		Expires  time.Time
	}{h.logins.add(sessionPrefix, l, l.ttl), l.ReadOnly, time.Now().Add(l.ttl)}, nil
}

// End answers DELETE /v1/internal/ui/login.
func (h *Handlers) End(c *web.Call) (any, error) {
	_, ended := h.logins.find(c.Secret, true)
	return ended, nil
}
