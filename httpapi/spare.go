package httpapi

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// maxSpare is how many connections a listener takes beyond their address's limit, for a TTL update each.
// The programs of a host share an address, so without them one's watches would fail another's check.
const maxSpare = 64

// guardSpare refuses all other requests on a spare connection.
func (s *Server) guardSpare(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _ := r.Context().Value(connKey{}).(*limitedConn)
		if conn == nil || !conn.spare {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close")
		if updatesTTL(r) {
			next.ServeHTTP(w, r)
			return
		}
		s.noteTooMany(clientOf(conn))
		// net/http waits for the rest of the body before it closes the connection.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(refusalTime))
		w.Header().Set("Content-Type", "text/plain")
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(w, textTooMany)
	})
}

func updatesTTL(r *http.Request) bool {
	rest, ofCheck := strings.CutPrefix(r.URL.Path, "/v1/agent/check/")
	verb, _, _ := strings.Cut(rest, "/")
	return r.Method == http.MethodPut && ofCheck &&
		slices.Contains([]string{"pass", "warn", "fail", "update"}, verb)
}
