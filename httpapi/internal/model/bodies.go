package model

import (
	"encoding/json"

	"berth"
	"berth/internal/proxied"
)

// InstanceBody is an instance in a catalog registration or transaction.
type InstanceBody struct {
	berth.ServiceInstance
	Datacenter  string
	PeerName    string
	ContentHash string
	Ports       []berth.ServicePort
	Proxy       json.RawMessage
	Connect     json.RawMessage
	Locality    json.RawMessage
}

// ToInstance is without further DNS names: only agents may set these, because they can be anywhere, also in public domains. They are
// ignored, so that a client can write back what it has read.
func (b *InstanceBody) ToInstance() *berth.ServiceInstance {
	delete(b.Meta, berth.MetaNames)
	delete(b.Meta, proxied.MetaProof) // it proposes the service's name as one
	return &b.ServiceInstance
}

// CatalogCheckBody is a check in a catalog registration or transaction. Its Definition may have unknown
// members, as in Consul.
type CatalogCheckBody struct {
	berth.Check
	Definition laxTarget
	PeerName   string
	// Only agents may set these. They are ignored, so that a client can write back what it has read.
	Until json.RawMessage
	By    json.RawMessage
}

// ToCheck returns the check to store.
func (b *CatalogCheckBody) ToCheck() *berth.Check {
	c := b.Check
	c.Definition = berth.CheckTarget(b.Definition)
	if c.Type == "" {
		c.Type = definedType(&c.Definition)
	}
	return &c
}

// definedType returns the Type that Consul gives a check with this definition.
func definedType(t *berth.CheckTarget) string {
	switch {
	case t.HTTP != "":
		return "http"
	case t.TCP != "":
		return "tcp"
	case t.UDP != "":
		return "udp"
	case t.GRPC != "":
		return "grpc"
	case t.H2PING != "":
		return "h2ping"
	case t.OSService != "":
		return "os_service"
	}
	return ""
}

type laxTarget berth.CheckTarget

// UnmarshalJSON ignores unknown members.
func (t *laxTarget) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, (*berth.CheckTarget)(t)) }
