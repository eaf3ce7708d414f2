package rpc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"berth/internal/host/hostnet"
	"berth/store/transport"
)

// DefaultServerPort is the server port of an agent whose configuration names no other.
const DefaultServerPort = 8300

// RetireGrace is how long requests may still run on connections that were made with a removed key.
const RetireGrace = 5 * time.Second

// Client calls the server ports of other agents. It takes an address, and neither chooses a server nor retries.
type Client struct {
	NodeName  string // of this agent
	Transport *transport.Transport

	// Network and TLS are for connections that the Transport does not pool.
	Network hostnet.Network
	TLS     transport.TLS // nil: the server port is in clear text
}

// ResponseError is a response with an error status. Unlike a timeout or a broken connection, it says something about the peer.
type ResponseError struct {
	error
	Status int
}

// CallJSON sends one internal request with JSON in both directions, once.
func (c *Client) CallJSON(ctx context.Context, method, addr, path string, in, out any, limit time.Duration) error {
	if addr == "" {
		return errors.New("the server's address is not known")
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set(HeaderVia, ViaLAN)
	req.Header.Set(HeaderNode, c.NodeName)
	resp, err := c.Transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(resp.Body, MaxBody))
	if err != nil {
		return err
	}
	if resp.StatusCode == http.StatusGone {
		return RevokedError{Roster: resp.Header.Get(HeaderRoster)}
	}
	if resp.StatusCode != http.StatusOK {
		return ResponseError{fmt.Errorf("server %s answered %s: %s", addr, resp.Status, bytes.TrimSpace(b)), resp.StatusCode}
	}
	return json.Unmarshal(b, out)
}

// Identify asks the agent at a server port for its identity.
func (c *Client) Identify(ctx context.Context, addr string, limit time.Duration) (who Identity, err error) {
	err = c.CallJSON(ctx, http.MethodGet, addr, "/internal/store/who", nil, &who, limit)
	return who, err
}
