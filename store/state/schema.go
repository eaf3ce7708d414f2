package state

import (
	"encoding/binary"
	"net/netip"

	"berth"
	"berth/internal/text/servicename"
)

// table names one tree of the state: rows by their primary key, or a secondary index. DESIGN.md lists the keys.
type table int

const (
	tableNodes table = iota
	tableServices
	tableChecks
	tableKV
	tableTombstones
	tableLockDelays
	tableSessions
	tableCoordinates
	tableQueries
	tableAutopilot
	tablePins
	tableRoster

	tableACLPolicies
	tableACLRoles
	tableACLTokens
	tableACLSecrets // other way into the tokens
	tableACLSettings
	tableACLUses

	// See index.go.
	tableGlobals
	tableSignals
	tableServiceIndex
	tableNodeIndex
	tableNodeChanges

	// See secondaries.
	nodesByUUID
	nodesByAddr
	servicesByName
	servicesByAddr
	checksByInstance
	checksByStatus
	sessionChecksByNode
	kvBySession
	tombstonesByIndex
	sessionsByNode
	sessionsByCheck
	queriesByName
	queriesByTemplate
	queriesBySession
	policiesByName
	rolesByName

	tableCount
)

// secondaries are the indexes that insert and remove keep up to date.
var secondaries = [tableCount][]secondary{
	tableNodes: {
		{table: nodesByUUID, keys: oneKey(func(n *berth.Node) key { return uuidKey(n.ID) })},
		{table: nodesByAddr, keys: oneKey(func(n *berth.Node) key { return addrKey(n.Address) })},
	},
	tableServices: {
		{table: servicesByName, keys: oneKey(func(s *berth.ServiceInstance) key { return joinKey(fold(s.Name)) })},
		{table: servicesByAddr, keys: oneKey(func(s *berth.ServiceInstance) key { return addrKey(s.Address) })},
	},
	tableChecks: {
		{table: checksByInstance, keys: oneKey(func(c *berth.Check) key { return joinKey(fold(c.Node), fold(c.ServiceID), fold(c.CheckID)) }), unique: true},
		{table: checksByStatus, keys: oneKey(statusKey)},
		{table: sessionChecksByNode, keys: oneKey(sessionCheckNodeKey)},
	},
	tableKV:         {{table: kvBySession, keys: oneKey(func(e *berth.KVEntry) key { return optionalKey(e.Session) })}},
	tableTombstones: {{table: tombstonesByIndex, keys: oneKey(func(t *Tombstone) key { return indexKey(t.Index) })}},
	tableSessions: {
		{table: sessionsByNode, keys: oneKey(func(s *berth.Session) key { return nodeKey(s.Node) })},
		{table: sessionsByCheck, keys: sessionCheckKeys},
	},
	tableQueries: {
		{table: queriesByName, keys: oneKey(queryNameKey), unique: true},
		{table: queriesByTemplate, keys: oneKey(queryTemplateKey), unique: true},
		{table: queriesBySession, keys: oneKey(func(q *preparedQuery) key { return optionalKey(q.Session) })},
	},
	tableACLPolicies: {{table: policiesByName, keys: oneKey(func(p *berth.ACLPolicy) key { return joinKey(fold(p.Name)) })}},
	tableACLRoles:    {{table: rolesByName, keys: oneKey(func(r *berth.ACLRole) key { return joinKey(fold(r.Name)) })}},
}

// secondary finds the rows of a table by other keys.
type secondary struct {
	table  table
	keys   func(row any) []key
	unique bool // no two rows have the same key; otherwise the primary key is appended
}

func (x secondary) keysOf(row any, primary key) []key {
	if row == nil {
		return nil
	}
	keys := x.keys(row)
	if !x.unique {
		for i := range keys {
			keys[i] = append(keys[i], primary...)
		}
	}
	return keys
}

// oneKey is for indexes with one key for each row. A row whose key is nil is left out.
func oneKey[T any](of func(*T) key) func(any) []key {
	return func(row any) []key {
		if k := of(row.(*T)); k != nil {
			return []key{k}
		}
		return nil
	}
}

// key has parts that each end with a zero byte. So a key is a prefix of exactly those keys that begin with the
// same parts.
type key []byte

func joinKey(parts ...string) key {
	k := make(key, 0, 64) // on the caller's stack, if the key is only looked up
	for _, p := range parts {
		k = append(append(k, p...), 0)
	}
	return k
}

// fold is for comparing names: in lower case, as DNS does.
func fold(s string) string { return servicename.Fold(s) }

func nodeKey(name string) key { return joinKey(fold(name)) }

// instanceKey is the key of what is unique on a node: an instance or a check.
func instanceKey(node, id string) key { return joinKey(fold(node), fold(id)) }

func optionalKey(s string) key {
	if s == "" {
		return nil
	}
	return joinKey(fold(s))
}

// statusKey is nil for passing checks: most are, and an index of them would slow down each write.
func statusKey(c *berth.Check) key {
	if c.Status == berth.StatusPassing {
		return nil
	}
	return joinKey(c.Status)
}

// sessionCheckNodeKey is nil for all checks but those of type "session".
func sessionCheckNodeKey(c *berth.Check) key {
	if c.Type != checkTypeSession {
		return nil
	}
	return nodeKey(c.Node)
}

// uuidKey's only zero byte is at its end, so that the first characters of an ID find the node.
func uuidKey(id string) key {
	if id == "" {
		return nil
	}
	return append(key(fold(id)), 0)
}

// addrKey is nil for host names: they have no reverse look-up.
func addrKey(s string) key {
	a, err := netip.ParseAddr(s)
	if err != nil {
		return nil
	}
	return ipKey(a)
}

func ipKey(a netip.Addr) key {
	b := a.Unmap().WithZone("").As16()
	return b[:]
}

// kvKey has no zero byte at its end, so that any prefix of keys can be looked up.
func kvKey(k string) key { return key(k) }

func indexKey(i uint64) key {
	return binary.BigEndian.AppendUint64(nil, i)
}

func globalsKey() key { return key{1} }

func sessionCheckKeys(row any) (keys []key) {
	s := row.(*berth.Session)
	for _, c := range s.NodeChecks {
		keys = append(keys, instanceKey(s.Node, c))
	}
	for _, c := range s.ServiceChecks {
		keys = append(keys, instanceKey(s.Node, c.ID))
	}
	return keys
}
