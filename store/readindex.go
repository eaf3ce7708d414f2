package store

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/hashicorp/go-metrics"

	"berth"
	"berth/internal/acl"
	"berth/internal/readindex"
	"berth/store/internal/rpc"
)

const pathPosition = "/internal/store/position"

// ReadIndex returns what lets a client agent serve catalog reads in the leader's place; nil on a server. settings
// stands for all that shapes the API's responses, and must equal the leader's. Call it before Run.
func (s *Store) ReadIndex(settings string) *readindex.Client {
	s.apiSettings = acl.Hash(settings)[:16]
	return s.readIndex()
}

func (c *client) readIndex() *readindex.Client { return readindex.New(c.replica, c.askPosition) }
func (s *server) readIndex() *readindex.Client { return nil }

// askPosition makes one attempt: a read that is forwarded instead waits for a leader.
func (c *client) askPosition(ctx context.Context, q readindex.Question) (p readindex.Position, err error) {
	if c.limits.Load().limits.ForwardRate > 0 { // it counts each read
		return p, nil
	}
	to, err := c.pick(true, "")
	if err != nil {
		return p, err
	}
	query := url.Values{"settings": {c.apiSettings}, "hash": {acl.Hash(cmp.Or(q.Token, berth.ACLAnonymousToken))}}
	if q.Consistent {
		query.Set("consistent", "")
	}
	metrics.IncrCounter([]string{"client", "rpc"}, 1)
	body, err := remote{router: c.router, addr: to.address()}.call(ctx, http.MethodGet, pathPosition+"?"+query.Encode(), nil)
	if err == nil {
		err = json.Unmarshal(body, &p)
	}
	return p, err
}

func (p localPeer) servePosition(w http.ResponseWriter, r *http.Request) {
	if p.refused(w, r) {
		return
	}
	query := r.URL.Query()
	// Rate limits and dry runs count each read at the leader.
	limits := p.limits.Load()
	counts := limits.read != nil && limits.limits.ReadRate > 0 || p.resolver.Mode() == berth.ACLDryRun
	if counts || query.Get("settings") != p.apiSettings {
		rpc.WriteJSON(w, readindex.Position{})
		return
	}
	if err := p.readable(query.Has("consistent")); err != nil {
		rpc.WriteError(w, err)
		return
	}
	at := readindex.Position{Mode: p.resolver.Mode()}
	if rights, err := p.resolver.AwaitHash(r.Context(), query.Get("hash")); err == nil {
		at.Accepted, at.Since = true, rights.Since
	}
	state := p.state() // last, so that the index covers those permissions
	at.Index, at.Replaced = state.Read().CatalogIndex(), state.Replaced()
	rpc.WriteJSON(w, at)
}
