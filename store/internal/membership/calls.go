package membership

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"berth/store/internal/rpc"
)

// CallJSON sends one internal request with JSON in both directions, once.
func (c *Cluster) CallJSON(ctx context.Context, method, addr, path string, in, out any, limit time.Duration) error {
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
	req.Header.Set(rpc.HeaderVia, rpc.ViaLAN)
	req.Header.Set(rpc.HeaderNode, c.NodeName)
	resp, err := c.Transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(resp.Body, rpc.MaxBody))
	if err != nil {
		return err
	}
	if resp.StatusCode == http.StatusGone {
		return rpc.RevokedError{Roster: resp.Header.Get(rpc.HeaderRoster)}
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("server %s answered %s: %s", addr, resp.Status, bytes.TrimSpace(b))
	}
	return json.Unmarshal(b, out)
}

// Identify asks the agent at a server port for its identity.
func (c *Cluster) Identify(ctx context.Context, addr string, limit time.Duration) (who rpc.Identity, err error) {
	err = c.CallJSON(ctx, http.MethodGet, addr, "/internal/store/who", nil, &who, limit)
	return who, err
}
