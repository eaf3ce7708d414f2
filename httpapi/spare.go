package httpapi

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"time"
)

// maxSpare is how many connections a listener takes beyond its limits, for one TTL update each.
// Without them one program's watches would fail another's check.
const maxSpare = 64

// textTooMany ends the answer to a client over its connection limit, since programs know it.
const textTooMany = "Your IP is issuing too many concurrent connections, please rate limit your calls\n"

// excess is the limit that a connection is over.
type excess struct {
	from  netip.Addr // the zero Addr: the limit for all addresses together
	limit int
}

// noteExcess records a refusal, and returns the text for the client.
func (s *Server) noteExcess(e *excess) string {
	from, key := "all addresses", "limits.http_max_conns"
	if e.from.IsValid() {
		from, key = e.from.String(), "limits.http_max_conns_per_client"
	}
	cause := fmt.Errorf("the API refuses connections from %s beyond %d: raise %s", from, e.limit, key)
	s.overload.Note(s.log, cause)
	return cause.Error() + ". " + textTooMany
}

// guardSpare refuses all other requests on a spare connection.
func (s *Server) guardSpare(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _ := r.Context().Value(connKey{}).(*limitedConn)
		if conn == nil || conn.over == nil {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close")
		if s.updatesTTL(r) {
			next.ServeHTTP(w, r)
			return
		}
		// net/http waits for the rest of the body before it closes the connection.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(refusalTime))
		w.Header().Set("Content-Type", "text/plain")
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(w, s.noteExcess(conn.over))
	})
}

func (s *Server) updatesTTL(r *http.Request) bool {
	found, _ := s.table.find(r.URL.Path)
	if found == nil {
		return false
	}
	p := found.endpoint(r.Method)
	return p != nil && p.ttlUpdate
}
