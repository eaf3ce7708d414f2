package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"berth"
)

// KV has the calls for the key/value store.
type KV struct{ c *Client }

// KV returns the calls for the key/value store.
func (c *Client) KV() KV { return KV{c} }

// Get returns a list with the entry of a key. A read that finds nothing has the status 404.
func (k KV) Get(ctx context.Context, key string) ([]berth.KVEntry, error) {
	return get[[]berth.KVEntry](ctx, k.c, KeyPath(key), nil)
}

// List is Get for all keys with a prefix.
func (k KV) List(ctx context.Context, prefix string) ([]berth.KVEntry, error) {
	return get[[]berth.KVEntry](ctx, k.c, KeyPath(prefix), url.Values{"recurse": {""}})
}

// Keys is List for the names alone. They end at the first separator after the prefix, unless that is empty.
func (k KV) Keys(ctx context.Context, prefix, separator string) ([]string, error) {
	q := Query("separator", separator)
	q.Set("keys", "")
	return get[[]string](ctx, k.c, KeyPath(prefix), q)
}

// Wait reads a key, or with recurse a prefix, consistently. It waits as Client.Wait does, and returns the next index.
func (k KV) Wait(ctx context.Context, key string, recurse bool, index uint64) ([]berth.KVEntry, uint64, error) {
	q := url.Values{"consistent": {""}}
	if recurse {
		q.Set("recurse", "")
	}
	text, next, err := k.c.Wait(ctx, KeyPath(key), q, index)
	if err != nil {
		return nil, 0, err
	}
	var entries []berth.KVEntry
	err = json.Unmarshal(text, &entries)
	return entries, next, err
}

// PutOptions has the flags of a key, and at most one condition for writing it.
type PutOptions struct {
	Flags            uint64
	CAS              *uint64 // the ModifyIndex that the key must have; 0 is a key that does not exist
	Acquire, Release string  // a session
}

// Put writes a key, and reports whether the condition held.
func (k KV) Put(ctx context.Context, key string, value []byte, o PutOptions) (bool, error) {
	q := Query("flags", when(o.Flags != 0, fmt.Sprint(o.Flags)), "acquire", o.Acquire, "release", o.Release)
	if o.CAS != nil {
		q.Set("cas", fmt.Sprint(*o.CAS))
	}
	return call[bool](ctx, k.c, http.MethodPut, KeyPath(key), q, value)
}

// PutAll writes the values and flags of keys in one transaction.
func (k KV) PutAll(ctx context.Context, entries []berth.KVEntry) error {
	type set struct {
		Verb, Key string
		Flags     uint64 `json:",omitempty"`
		Value     []byte `json:",omitempty"` // an empty value is stored as null, as by a single write
	}
	ops := make([]struct{ KV set }, len(entries))
	for i, kv := range entries {
		ops[i].KV = set{Verb: berth.KVSet, Key: kv.Key, Flags: kv.Flags, Value: kv.Value}
	}
	return k.c.Put(ctx, "/v1/txn", nil, ops, nil)
}

// DeleteOptions has at most one of its fields set.
type DeleteOptions struct {
	Recurse bool    // the key is a prefix
	CAS     *uint64 // the ModifyIndex that the key must have
}

// Delete removes keys, and reports whether the condition held.
func (k KV) Delete(ctx context.Context, key string, o DeleteOptions) (bool, error) {
	q := Query()
	if o.CAS != nil {
		q.Set("cas", fmt.Sprint(*o.CAS))
	}
	if o.Recurse {
		q.Set("recurse", "")
	}
	return call[bool](ctx, k.c, http.MethodDelete, KeyPath(key), q, nil)
}
