package web

import (
	"hash/crc32"
	"time"

	"berth"
	"berth/internal/acl"
)

// emptiedEvery is how often the log explains empty lists to one client.
const emptiedEvery = 10 * time.Minute

// LogEmptied explains a list of which ACLs have left nothing. To a proxy that looks like a cluster without services.
// The agent that was asked does this, since only it knows the client.
func (c *Call) LogEmptied() {
	if !c.Local || InjectedTokenOf(c.Ctx) != nil || c.FromUI { // root's commands and the web UI explain it
		return
	}
	client := RemoteAddr(c.Request)
	slot := crc32.ChecksumIEEE(client.AsSlice()) % uint32(len(c.shared.emptiedLogged))
	if !c.shared.emptiedLogged[slot].Allow(time.Now(), emptiedEvery) {
		return
	}
	token, from, needs := c.Rights.Accessor, "unix socket", c.Endpoint.Need.What.String()+":read"
	if token == berth.ACLAnonymousID {
		token = "none"
	}
	if client.IsValid() {
		from = client.String()
	}
	if c.Endpoint.Discovery {
		needs = "service:read and node:read"
	}
	c.shared.cfg.Logger.Warn("a client got an empty list, because ACLs hide what it may not read: "+
		"give it a token from `berth acl token create` (docs/security.md#access-control)",
		"client", from, "endpoint", c.Endpoint.Path, "accessor", token, "needs", needs)
}

// LogForwardedEmpty is LogEmptied for an empty list from another agent. That does not tell an anonymous client whether
// it has filtered, so the client's permissions decide.
func (c *Call) LogForwardedEmpty() {
	filtered := c.Writer.Header()[HeaderFiltered] != nil
	if !c.Local || c.Endpoint.Need.Scope != InAnswer || !filtered && c.Secret != "" ||
		c.shared.cfg.Store.ACLMode() == berth.ACLOff || c.ResolveToken() != nil || c.Rights.DryRun {
		return
	}
	if filtered || !c.Rights.Allows(c.Endpoint.Need.What, acl.Read, c.Tail) {
		c.LogEmptied()
	}
}
