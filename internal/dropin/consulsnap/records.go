package consulsnap

import (
	"cmp"
	"fmt"

	"berth"
)

func (r *reader) key(e *berth.KVEntry) error {
	r.current.Key = e.Key
	if r.visit == nil {
		r.Keys = append(r.Keys, e)
	}
	return nil
}

func (r *reader) tombstone(e *berth.KVEntry) error {
	if r.visit == nil && e.Key != "" {
		r.Tombstones[e.Key] = e.ModifyIndex
	}
	return nil
}

func (r *reader) query(body []byte) error {
	var q berth.PreparedQuery
	var more struct {
		Service struct {
			tenancy
			Peer, SamenessGroup string
		}
	}
	if err := cmp.Or(r.decode(body, &q), r.decode(body, &more)); err != nil {
		return err
	}
	if q.Template.Type == "" {
		q.Template.Regexp = "" // Consul stores and ignores it
	}
	name, target := cmp.Or(q.Name, q.ID), more.Service
	switch err := q.Validate(); {
	case q.Service.Connect || target.Peer != "" || target.SamenessGroup != "" || target.foreign():
		r.LeftOut.add("prepared queries for the service mesh, peers or other namespaces", name)
	case err != nil:
		r.LeftOut.add("invalid prepared queries", fmt.Sprintf("%s: %v", name, err))
	default:
		r.warnOfQuery(name, &q)
		r.Queries = append(r.Queries, &q)
	}
	return nil
}

func (r *reader) autopilot(c *berth.AutopilotConfig) error {
	if c.ModifyIndex != 0 { // older versions save nil when there is none
		r.Autopilot = c
	}
	return nil
}

type tableIndex struct {
	Key   string
	Value uint64
}

func (r *reader) tableIndex(in *tableIndex) error {
	if in.Key == "acl-token-bootstrap" {
		r.Bootstrapped = in.Value
	}
	return nil
}

// configEntry reads a string that holds two more values: the kind, and a request with the entry.
// They only serve to name it, so another layout is no error.
func (r *reader) configEntry(body []byte) error {
	var inner []byte
	var kind, name string
	var request struct{ Entry struct{ Name string } }
	if r.decode(body, &inner) == nil && len(inner) > 0 &&
		r.decode(inner, &kind) == nil && r.decoder.Decode(&request) == nil {
		name = kind + "/" + request.Entry.Name
	}
	r.LeftOut.add("config entries", name)
	return nil
}
