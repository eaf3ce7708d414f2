package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

// Stale returns a client whose reads the agent may answer without the leader.
func (c *Client) Stale() *Client { return c.with("stale", "true") }

// Live returns a client whose reads of instances, while there is no leader, get what the agent's DNS has. Its
// other requests do not wait for servers that have failed.
func (c *Client) Live() *Client { return c.with("live", "true") }

// OnlyPassing returns a client whose list of instances has the verdicts for this value of dns_config.only_passing.
func (c *Client) OnlyPassing(on bool) *Client { return c.with("only-passing", strconv.FormatBool(on)) }

// In returns a client for a datacenter. "" keeps the present one.
func (c *Client) In(datacenter string) *Client { return c.with("dc", datacenter) }

// with returns a copy that adds a parameter to its requests, unless value is empty.
func (c *Client) with(name, value string) *Client {
	other := *c
	other.query = Query(name, value)
	for name, values := range c.query {
		if !other.query.Has(name) {
			other.query[name] = values
		}
	}
	return &other
}

// call is Client.Call for a response of type T.
func call[T any](ctx context.Context, c *Client, method, path string, q url.Values, body any) (T, error) {
	var out T
	err := c.Call(ctx, method, path, q, body, &out)
	return out, err
}

func get[T any](ctx context.Context, c *Client, path string, q url.Values) (T, error) {
	return call[T](ctx, c, http.MethodGet, path, q, nil)
}

// stream returns the body of a response, without a time limit.
func stream(ctx context.Context, c *Client, method, path string, q url.Values, body io.Reader) (io.ReadCloser, error) {
	resp, err := c.Open(ctx, method, path, q, body)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// when returns value if on, and otherwise "", which Query leaves out.
func when(on bool, value string) string {
	if on {
		return value
	}
	return ""
}

// segments escapes a text as elements of a path, and keeps its slashes.
func segments(s string) string { return (&url.URL{Path: s}).EscapedPath() }
