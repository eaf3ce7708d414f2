package httpapi

import (
	"bytes"
	"hash/crc32"
	"time"

	"berth"
	"berth/internal/acl"
)

// emptiedEvery is how often the log explains empty lists to one client.
const emptiedEvery = 10 * time.Minute

// logEmptied explains a list of which ACLs have left nothing. To a proxy that looks like a cluster without services.
// The agent that was asked does this, since only it knows the client.
func (c *call) logEmptied() {
	if !c.local || c.ctx.Value(loanKey{}) != nil { // root's commands explain it themselves
		return
	}
	client := remoteAddr(c.r)
	slot := crc32.ChecksumIEEE(client.AsSlice()) % uint32(len(c.s.emptiedLogged))
	if !c.s.emptiedLogged[slot].Allow(time.Now(), emptiedEvery) {
		return
	}
	token, from, needs := c.rights.Accessor, "unix socket", c.endpoint.need.what.String()+":read"
	if token == berth.ACLAnonymousID {
		token = "none"
	}
	if client.IsValid() {
		from = client.String()
	}
	if c.endpoint.discovery {
		needs = "service:read and node:read"
	}
	c.s.log.Warn("a client got an empty list, because ACLs hide what it may not read: "+
		"give it a token from `berth acl token create` (docs/access-control.md)",
		"client", from, "endpoint", c.endpoint.path, "accessor", token, "needs", needs)
}

// logForwardedEmpty is logEmptied for an empty list from another agent. That does not tell an anonymous client whether
// it has filtered, so the client's permissions decide.
func (c *call) logForwardedEmpty() {
	filtered := c.w.Header()[headerFiltered] != nil
	if !c.local || c.endpoint.need.scope != inAnswer || !filtered && c.secret != "" ||
		c.s.cfg.Store.ACLMode() == berth.ACLOff || c.resolve() != nil || c.rights.DryRun {
		return
	}
	if filtered || !c.rights.Allows(c.endpoint.need.what, acl.Read, c.tail) {
		c.logEmptied()
	}
}

func isEmptyList(body []byte) bool {
	body = bytes.TrimSpace(body)
	return string(body) == "[]" || string(body) == "{}"
}
