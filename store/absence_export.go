package store

import (
	"context"
	"net/http"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/store/internal/reads"
)

// retired reports whether this was the last server of its datacenter, and is out. It has the only copy of the data,
// which `berth kv export` and `berth snapshot save` must still reach.
func (s *Store) retired() bool { return s.absence != "" && s.leadsAlone() }

// isExport reports whether a retired server serves r. If root has a token, no other counts: the primary datacenter
// may have revoked them since.
func (s *Store) isExport(r *http.Request, route berth.Route) bool {
	keys := strings.HasPrefix(r.URL.Path, "/v1/kv/") && r.URL.Query().Has("recurse")
	return r.Method == http.MethodGet && (keys || r.URL.Path == "/v1/snapshot") && !s.elsewhere(route) && s.retired() &&
		(s.formerRoot == "" || s.isFormerRoot(r.Header.Get("X-Consul-Token")))
}

func (s *Store) isFormerRoot(secret string) bool {
	return s.formerRoot != "" && acl.Hash(secret) == acl.Hash(s.formerRoot)
}

// exportReads is for the reads behind isExport, which absentRole would refuse.
func (s *Store) exportReads() *reads.Reader {
	if s.retired() {
		return s.newReader(s.role)
	}
	return s.reader
}

// KVList gives all keys below a prefix.
func (s *Store) KVList(ctx context.Context, prefix string,
	o berth.QueryOptions) ([]*berth.KVEntry, berth.QueryMeta, error) {
	return s.exportReads().KVList(ctx, prefix, o)
}

// Usage counts what the state holds.
func (s *Store) Usage(ctx context.Context, o berth.QueryOptions) (berth.Usage, berth.QueryMeta, error) {
	return s.exportReads().Usage(ctx, o)
}
