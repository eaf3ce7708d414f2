package connlimit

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
func (l *Limiter) noteExcess(e *excess) string {
	from, key := "all addresses", "limits.http_max_conns"
	if e.from.IsValid() {
		from, key = e.from.String(), "limits.http_max_conns_per_client"
	}
	cause := fmt.Errorf("the API refuses connections from %s beyond %d: raise %s", from, e.limit, key)
	l.overload.Note(l.cfg.Logger, cause)
	return cause.Error() + ". " + textTooMany
}

// GuardSpare refuses the requests on a spare connection, except those that update a TTL.
func (l *Limiter) GuardSpare(next http.Handler, updatesTTL func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _ := r.Context().Value(connKey{}).(*limitedConn)
		if conn == nil || conn.over == nil {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close")
		if updatesTTL(r) {
			next.ServeHTTP(w, r)
			return
		}
		// net/http waits for the rest of the body before it closes the connection.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(refusalTime))
		w.Header().Set("Content-Type", "text/plain")
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(w, l.noteExcess(conn.over))
	})
}
