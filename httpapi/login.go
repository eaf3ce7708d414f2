package httpapi

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/client"
)

// A login lends a token to a browser. Its URL has a code that works once, so the browser's history has nothing of use.
// The page exchanges the code for a session. Both are in this agent's memory only: they need neither acl:write nor a
// leader, which is when the UI is needed most.

const (
	pathLogin     = client.PathLogin
	sessionPrefix = "berth-ui-"
	maxLogins     = 100 // for each token

	textLoginOver = "This login has expired or was used before: run `berth ui` again"
	textReadOnly  = "Permission denied: this login is read-only; `berth ui -write` gives one that is not"
)

type login struct {
	loan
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

// useSession replaces a session in the request by its token. At pathLogin it stays, and is no valid token, so
// a session cannot prolong itself. Nor is one that has ended.
func (c *call) useSession() error {
	secret := c.header("X-Consul-Token")
	if !c.local || !strings.HasPrefix(secret, sessionPrefix) || c.endpoint.path == pathLogin {
		return nil
	}
	l, valid := c.s.logins.find(secret, false)
	if !valid {
		return nil
	}
	if l.readOnly && !c.s.allowsReader(c.r) {
		return httpError(http.StatusForbidden, textReadOnly)
	}
	c.r.Header.Set("X-Consul-Token", l.token(c.r))
	c.r.Header.Set(headerDefaultToken, "true")
	return nil
}

// loginCreate answers POST /v1/internal/ui/login with a code for the caller's own token.
func loginCreate(c *call) (any, error) {
	ttl, err := time.ParseDuration(cmp.Or(c.form.get("ttl"), client.LoginDefaultTTL.String()))
	if err != nil || ttl <= 0 || ttl > client.LoginMaxTTL {
		return nil, berth.Invalid("Invalid ttl: give a time such as 30m, at most 24h")
	}
	write, err := c.form.flag("write")
	if err != nil {
		return nil, berth.Invalid("Invalid value for ?write")
	}
	if err := c.resolve(); err != nil {
		return nil, err
	}
	if c.s.cfg.UI == nil || !c.local {
		return nil, berth.Invalid("This agent serves no web UI: see ui_config.enabled")
	}
	out, secret := c.s.uiAddresses(), c.secret
	_, builtIn := c.s.cfg.UI.(ownPages)
	anonymous := c.rights.Accessor == berth.ACLAnonymousID
	if anonymous && !c.rights.DryRun && !c.rights.Allows(acl.Node, acl.Read, c.s.cfg.Self.NodeName) {
		return nil, c.refuse(acl.Node, acl.Read, "")
	}
	if c.rights.Off || anonymous || !builtIn || c.r.Header[headerDefaultToken] != nil {
		return out, nil
	}
	if strings.HasPrefix(c.rights.Accessor, "unknown:") { // a dry run lets any secret pass
		return nil, berth.ErrACLNotFound
	}
	l := login{loan: loan{func(*http.Request) string { return secret }, !write}, accessor: c.rights.Accessor, ttl: ttl}
	if host, ok := c.ctx.Value(loanKey{}).(*loan); ok {
		if write && host.readOnly {
			return nil, httpError(http.StatusForbidden, "Permission denied: a login that writes needs root or a token")
		}
		l.token = host.token
	}
	out.Code = c.s.logins.add("", l, client.LoginCodeTTL)
	c.s.log.Info("a login for the web UI was made", "accessor", l.accessor, "write", write, "ttl", ttl)
	return out, nil
}

// loginRedeem answers PUT /v1/internal/ui/login with the session for a code.
func loginRedeem(c *call) (any, error) {
	var body struct{ Code string }
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	l, valid := c.s.logins.find(body.Code, true)
	if !valid || strings.HasPrefix(body.Code, sessionPrefix) {
		return nil, berth.Invalid(textLoginOver)
	}
	return struct {
		Session  string
		ReadOnly bool
		Expires  time.Time
	}{c.s.logins.add(sessionPrefix, l, l.ttl), l.readOnly, time.Now().Add(l.ttl)}, nil
}

// loginEnd answers DELETE /v1/internal/ui/login.
func loginEnd(c *call) (any, error) {
	_, ended := c.s.logins.find(c.secret, true)
	return ended, nil
}

// uiAddresses says where a browser gets the UI. Other hosts are sent to HTTPS if there is such a listener.
func (s *Server) uiAddresses() client.Login {
	out := client.Login{Server: s.cfg.Self.Server, Host: s.cfg.Store.LocalMember().Addr}
	url := func(secure bool, host string, port int) string {
		scheme := "http://"
		if secure {
			scheme = "https://"
		}
		return scheme + net.JoinHostPort(host, strconv.Itoa(port))
	}
	for i, addr := range s.Addrs() {
		tcp, ok := addr.(*net.TCPAddr)
		if !ok {
			continue
		}
		secure, local, remote := i >= len(s.cfg.Addrs), tcp.IP.String(), tcp.IP.String()
		if tcp.IP.IsUnspecified() {
			local, remote = "127.0.0.1", out.Host
		}
		if out.Local == "" && (tcp.IP.IsLoopback() || tcp.IP.IsUnspecified()) {
			out.Local = url(secure, local, tcp.Port)
		}
		if s.cfg.UIForAll && !tcp.IP.IsLoopback() {
			out.Remote = url(secure, remote, tcp.Port)
		}
	}
	if o := s.cfg.Open; o.ToLAN() {
		out.Remote = url(o.TLSPort > 0, o.LANAddr.String(), cmp.Or(o.TLSPort, o.Port))
	}
	return out
}
