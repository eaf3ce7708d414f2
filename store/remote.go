package store

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"berth"
	"berth/store/command"
	"berth/store/internal/coordinates"
	"berth/store/internal/fence"
	"berth/store/internal/prepared"
	"berth/store/internal/rpc"
	"berth/store/transport"
)

// remote is another server, reached at its server port. portEndpoints lists the handlers.
type remote struct {
	*router
	addr   string
	pinned string // ID of its cluster, if it is of another datacenter; see federation.go
}

func (p remote) address() string { return p.addr }

// propose sends this host's time along. The leader learns from it how far the other times in the command are off,
// and a leader of an older version uses it as it is.
func (p remote) propose(ctx context.Context, c command.Command) (command.Result, error) {
	data, err := command.Encode(command.Stamp(c, p.clock.Local()))
	if err != nil {
		return command.Result{}, err
	}
	var b []byte
	for err = fence.ErrRefused; errors.Is(err, fence.ErrRefused); {
		b, err = p.call(ctx, http.MethodPost, "/internal/store/propose", data)
	}
	if err != nil {
		return command.Result{}, err
	}
	if p.via() != rpc.ViaRelay {
		p.role.leaderIs(p.addr)
	}
	return rpc.DecodeResult(b)
}

func (p remote) renewSession(ctx context.Context, id string) (*berth.Session, error) {
	b, err := p.call(ctx, http.MethodPost, "/internal/store/renew?id="+url.QueryEscape(id), nil)
	if err != nil {
		return nil, err
	}
	out := new(berth.Session)
	return out, json.Unmarshal(b, out)
}

func (p remote) removeServer(ctx context.Context, id string) error {
	_, err := p.call(ctx, http.MethodPost, "/internal/store/leave?id="+id, nil)
	return err
}

func (p remote) nodeState(ctx context.Context, name string) (*berth.NodeServices, error) {
	b, err := p.call(ctx, http.MethodGet, "/internal/store/node?name="+url.QueryEscape(name), nil)
	if err != nil {
		return nil, err
	}
	var out wireNode
	err = rpc.DecodeValue(b, &out)
	return out.State, err
}

func (p remote) token(ctx context.Context, hash string) (index uint64, err error) {
	b, err := p.call(ctx, http.MethodGet, "/internal/store/token?hash="+hash, nil)
	if err != nil {
		return 0, err
	}
	return index, json.Unmarshal(b, &index)
}

func (p remote) execute(ctx context.Context, query string, from berth.QuerySource, limit int) (*berth.QueryResult, uint64, error) {
	q := &wireQuery{Name: query, Near: from.Near, Agent: from.Agent, Limit: limit}
	if from.IP.IsValid() {
		q.IP = from.IP.String()
	}
	out, err := p.query(ctx, q)
	if err == nil && out.Result == nil {
		err = prepared.ErrNotFound
	}
	return out.Result, out.Index, err
}

func (p remote) query(ctx context.Context, q *wireQuery) (out wireQueryResult, err error) {
	var enc command.Encoder
	body, err := enc.Value(0, q)
	if err != nil {
		return out, err
	}
	b, err := p.call(ctx, http.MethodPost, "/internal/store/query", body)
	if err != nil {
		return out, err
	}
	err = rpc.DecodeValue(b, &out)
	return out, err
}

func (p remote) datacenters(ctx context.Context) (all []string, err error) {
	err = p.rpc.CallJSON(ctx, http.MethodGet, p.addr, "/internal/store/datacenters", nil, &all, 2*time.Second)
	return all, err
}

func (p remote) updateCoordinate(ctx context.Context, c coordinates.Update) error {
	b, err := json.Marshal(c)
	if err != nil {
		return err
	}
	_, err = p.call(ctx, http.MethodPost, "/internal/store/coordinate", b)
	return err
}

func (p remote) answer(w http.ResponseWriter, r *http.Request, body *replay) (answered bool, err error) {
	return true, p.proxy(w, r, p.via(), body)
}

// send lets a short request, whose whole body is given, use an express connection.
func (p remote) send(req *http.Request, body []byte, short bool) (*http.Response, error) {
	if short {
		return p.rpc.Transport.Call(req, body)
	}
	return p.rpc.Transport.RoundTrip(req)
}

// call sends one internal request and returns the answer's body. rpc.ErrRetry: the other server has changed nothing.
func (p remote) call(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.addr+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	p.addressed(req)
	req.Header.Set(rpc.HeaderVia, p.via())
	req.Header.Set(rpc.HeaderNode, p.cfg.NodeName)
	req.Header.Set(rpc.HeaderNodeAddr, p.directory.LAN.Address())
	p.fence.Show(req)
	resp, err := p.send(req, body, !lasting(req))
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		p.role.serverGone(p.addr)
		if transport.NotSent(err) || method == http.MethodGet {
			return nil, rpc.ErrRetry
		}
		return nil, &rpcError{p.addr, err}
	}
	defer resp.Body.Close()
	p.links.Record(p.addr, true)
	if leader, ok := resp.Header[rpc.HeaderNotLeader]; ok {
		p.role.serverGone(p.addr) // it may be cut off from the leader: ask another one next
		if len(leader) > 0 {
			p.role.leaderIs(leader[0])
		}
		return nil, rpc.ErrRetry
	}
	if err := p.fence.Take(resp); err != nil {
		return nil, err
	}
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, &rpcError{p.addr, err}
	}
	if resp.StatusCode != http.StatusOK {
		e := &rpc.Error{Text: string(bytes.TrimSpace(b))}
		if resp.StatusCode == http.StatusForbidden {
			e.Status = resp.StatusCode
		}
		return nil, rpc.FromError(e)
	}
	return b, nil
}

// wireNode is what the catalog has for a node, as agents send it to each other.
type wireNode struct{ State *berth.NodeServices }
