package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/hostcert"
)

// Keyring has the calls for the gossip keys.
type Keyring struct {
	c     *Client
	query url.Values
}

// KeyringOptions say how the members are asked.
type KeyringOptions struct {
	RelayFactor int  // how many members relay each response
	LocalOnly   bool // List asks only this datacenter
}

// Keyring returns the calls for the gossip keys.
func (c *Client) Keyring(o KeyringOptions) Keyring {
	relay := when(o.RelayFactor > 0, strconv.Itoa(o.RelayFactor))
	return Keyring{c, Query("relay-factor", relay, "local-only", when(o.LocalOnly, "true"))}
}

const pathKeyring = "/v1/operator/keyring"

// List returns the keys of each gossip pool.
func (k Keyring) List(ctx context.Context) ([]berth.KeyringResponse, error) {
	return get[[]berth.KeyringResponse](ctx, k.c, pathKeyring, k.query)
}

// Install adds a key to the members' keyrings.
func (k Keyring) Install(ctx context.Context, key string) error {
	return k.change(ctx, http.MethodPost, key)
}

// Use makes the members encrypt with an installed key.
func (k Keyring) Use(ctx context.Context, key string) error {
	return k.change(ctx, http.MethodPut, key)
}

// Remove takes a key out of the members' keyrings.
func (k Keyring) Remove(ctx context.Context, key string) error {
	return k.change(ctx, http.MethodDelete, key)
}

func (k Keyring) change(ctx context.Context, method, key string) error {
	return k.c.Call(ctx, method, pathKeyring, k.query, apitypes.KeyringRequest{Key: key}, nil)
}

// Rotate replaces all keys with a new one, in all datacenters. The options do not apply.
func (k Keyring) Rotate(ctx context.Context) (hostcert.Rotation, error) {
	return call[hostcert.Rotation](ctx, k.c, http.MethodPost, pathKeyring+"/rotate", nil, nil)
}
