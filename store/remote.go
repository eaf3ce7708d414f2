package store

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"berth"
	"berth/store/command"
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
	data, err := command.Encode(command.Stamp(c, time.Now().UnixNano()))
	if err != nil {
		return command.Result{}, err
	}
	b, err := p.call(ctx, http.MethodPost, "/internal/store/propose", data)
	if err != nil {
		return command.Result{}, err
	}
	if p.via() != viaRelay {
		p.role.leaderIs(p.addr)
	}
	return decodeResult(b)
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
	err = decodeValue(b, &out)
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
		err = errNoQuery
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
	err = decodeValue(b, &out)
	return out, err
}

func (p remote) datacenters(ctx context.Context) (all []string, err error) {
	err = p.callJSON(ctx, http.MethodGet, p.addr, "/internal/store/datacenters", nil, &all, 2*time.Second)
	return all, err
}

func (p remote) updateCoordinate(ctx context.Context, c berth.NodeCoordinate) error {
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
		return p.trans.Call(req, body)
	}
	return p.trans.RoundTrip(req)
}

// call sends one internal request and returns the answer's body. errRetry: the other server has changed nothing.
func (p remote) call(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.addr+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	p.addressed(req)
	req.Header.Set(headerVia, p.via())
	req.Header.Set(headerNode, p.cfg.NodeName)
	req.Header.Set(headerNodeAddr, p.lan.Address())
	resp, err := p.send(req, body, !lasting(req))
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		p.role.serverGone(p.addr)
		if transport.NotSent(err) || method == http.MethodGet {
			return nil, errRetry
		}
		return nil, &rpcError{p.addr, err}
	}
	defer resp.Body.Close()
	p.links.record(p.addr, true)
	if leader, ok := resp.Header[headerNotLeader]; ok {
		p.role.serverGone(p.addr) // it may be cut off from the leader: ask another one next
		if len(leader) > 0 {
			p.role.leaderIs(leader[0])
		}
		return nil, errRetry
	}
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, &rpcError{p.addr, err}
	}
	if resp.StatusCode != http.StatusOK {
		e := &wireError{Text: string(bytes.TrimSpace(b))}
		if resp.StatusCode == http.StatusForbidden {
			e.Status = resp.StatusCode
		}
		return nil, fromWire(e)
	}
	return b, nil
}

// callJSON sends one internal request with JSON in both directions, once.
func (c *cluster) callJSON(ctx context.Context, method, addr, path string, in, out any, limit time.Duration) error {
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
	req.Header.Set(headerVia, viaLAN)
	req.Header.Set(headerNode, c.cfg.NodeName)
	resp, err := c.trans.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxCommand))
	if err != nil {
		return err
	}
	if resp.StatusCode == http.StatusGone {
		return revokedError{resp.Header.Get(headerRoster)}
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("server %s answered %s: %s", addr, resp.Status, bytes.TrimSpace(b))
	}
	return json.Unmarshal(b, out)
}

// decodeValue reads an answer, or a request, in msgpack.
func decodeValue(b []byte, v any) error {
	if len(b) == 0 {
		return errors.New("the other agent sent an empty body")
	}
	var dec command.Decoder
	if err := dec.Value(b[1:], v); err != nil {
		return fmt.Errorf("decode what the other agent sent: %w", err)
	}
	return nil
}

// wireResult is a command.Result between agents.
type wireResult struct {
	Index uint64
	Err   *wireError   `codec:",omitempty"`
	Errs  []*wireError `codec:",omitempty"`
	OK    bool
	Txn   *berth.TxnResponse `codec:",omitempty"`
	ACL   *berth.ACLOp       `codec:",omitempty"`
}

// wireError has the parts of an error that callers use: its text, its HTTP status, and which of the shared errors it is.
type wireError struct {
	Text   string
	Status int
}

func toWire(err error) *wireError {
	if err == nil {
		return nil
	}
	w := &wireError{Text: err.Error()}
	var inv *berth.InvalidError
	if errors.As(err, &inv) {
		w.Status = inv.Status
		if w.Status == 0 {
			w.Status = http.StatusBadRequest
		}
	}
	return w
}

// sharedErrors are errors that stay the same values when they come from another server.
var sharedErrors = []error{berth.ErrSessionNotFound, berth.ErrACLNotFound, berth.ErrPermissionDenied, berth.ErrUnknownService, berth.ErrUnknownCheck, berth.ErrNoLeader}

func fromWire(w *wireError) error {
	if w == nil {
		return nil
	}
	if w.Status != 0 {
		return &berth.InvalidError{Status: w.Status, Text: w.Text}
	}
	for _, e := range sharedErrors {
		if w.Text == e.Error() {
			return e
		}
	}
	return errors.New(w.Text)
}

func toWireResult(r command.Result) *wireResult {
	w := &wireResult{Index: r.Index, Err: toWire(r.Err), OK: r.OK}
	for _, e := range r.Errs {
		w.Errs = append(w.Errs, toWire(e))
	}
	if len(r.Txn.Results)+len(r.Txn.Errors) > 0 {
		w.Txn = &r.Txn
	}
	if r.ACL.Verb != "" {
		w.ACL = &r.ACL
	}
	return w
}

func decodeResult(b []byte) (command.Result, error) {
	var w wireResult
	if err := decodeValue(b, &w); err != nil {
		return command.Result{}, err
	}
	r := command.Result{Index: w.Index, Err: fromWire(w.Err), OK: w.OK}
	for _, e := range w.Errs {
		r.Errs = append(r.Errs, fromWire(e))
	}
	if w.Txn != nil {
		r.Txn = *w.Txn
	}
	if w.ACL != nil {
		r.ACL = *w.ACL
	}
	return r, nil
}

// wireNode is what the catalog has for a node, as agents send it to each other.
type wireNode struct{ State *berth.NodeServices }
