// Package fence has the fencing tokens of agents' catalog writes. TCP may deliver a write long after its sender has given
// up on it, and it would then undo the later ones. An agent reads its node at the leader after each such failure, and at its
// start. That renews its token. A write with another token is refused, and only a sender that still waits repeats it.
package fence

import (
	"crypto/rand"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"berth/internal/signal"
)

// header has the token in a request, and a new one in a response. Releases up to 0.4.0 neither send nor check it.
const header = "X-Berth-Fence"

// ErrRefused says that nothing was written, and that the Holder has the present token now.
var ErrRefused = errors.New("the write has an old fencing token")

// Gate is a leader's side.
type Gate struct {
	// LeaderChanged ends all tokens, since agents may have written elsewhere.
	LeaderChanged func() <-chan struct{}

	mu     sync.Mutex // guards the rest
	ended  <-chan struct{}
	tokens map[string]string // by node
}

func (g *Gate) token(node string, renew bool) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tokens == nil || signal.Closed(g.ended) {
		g.tokens, g.ended = map[string]string{}, g.LeaderChanged()
	}
	if renew || g.tokens[node] == "" {
		g.tokens[node] = rand.Text()
	}
	return g.tokens[node]
}

// Renew voids the writes that a node has sent so far.
func (g *Gate) Renew(w http.ResponseWriter, node string) { w.Header().Set(header, g.token(node, true)) }

// Refused responds to a node's write that has an old token.
func (g *Gate) Refused(w http.ResponseWriter, r *http.Request, node string) bool {
	shown, present := r.Header.Get(header), g.token(node, false)
	if shown == "" || shown == present {
		return false
	}
	w.Header().Set(header, present)
	http.Error(w, ErrRefused.Error(), http.StatusPreconditionFailed)
	return true
}

// Holder is an agent's side. The zero value is ready.
type Holder struct{ token atomic.Pointer[string] }

// Show adds the token to a request.
func (h *Holder) Show(r *http.Request) {
	token := "none"
	if last := h.token.Load(); last != nil {
		token = *last
	}
	r.Header.Set(header, token)
}

// Take keeps the token of a response, if it has one. The error is nil or ErrRefused.
func (h *Holder) Take(resp *http.Response) error {
	token := resp.Header.Get(header)
	if token == "" {
		return nil
	}
	if h.token.Store(&token); resp.StatusCode == http.StatusPreconditionFailed {
		return ErrRefused
	}
	return nil
}
