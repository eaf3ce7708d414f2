package model

import (
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// MayWriteKeys judges a write of a key or, with tree, of all keys that begin with it.
func MayWriteKeys(c *web.Call, key string, tree bool) error {
	if tree && !c.Rights.AllowsBelow(acl.Key, acl.Write, key) {
		if c.Rights.DryRun {
			key += "*"
		}
		return c.Refuse(acl.Key, acl.Write, key)
	}
	return c.May(acl.Key, acl.Write, key)
}
