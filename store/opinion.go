package store

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"berth/store/internal/rpc"
)

// pathOverdue takes the names of the hosts that an agent misses, and returns those that the leader misses too.
const pathOverdue = "/internal/store/overdue"

func (l *Live) leads() bool { return l.store.cfg.Server && l.store.Leader() == l.store.self.Addr }

func (l *Live) askLeader(ctx context.Context, overdue []string) (agreed []string) {
	// Releases up to 0.5.0 lack the path. Without a response, gossip decides alone.
	_ = l.store.rpc.CallJSON(ctx, http.MethodPost, l.store.Leader(), pathOverdue, overdue, &agreed, time.Second)
	return agreed
}

func (p localPeer) serveOverdue(w http.ResponseWriter, r *http.Request) {
	var overdue []string
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&overdue); err != nil {
		http.Error(w, "the list of hosts cannot be read", http.StatusBadRequest)
		return
	}
	rpc.WriteJSON(w, p.agree(overdue))
}
