package apitypes

import (
	"bytes"
	"fmt"
	"time"
)

const (
	leasePrefix = "berth-lease-1"
	leaseNote   = leasePrefix + " %s %d" // the session, and the lease in nanoseconds
)

// LeaseNote is the value of a key whose holder promises to stop its work within a lease of the session's last renewal.
// If the session's TTL is at least that lease, the leader ends it after one TTL, and deletes the key.
func LeaseNote(session string, lease time.Duration) []byte {
	return fmt.Appendf(nil, leaseNote, session, lease)
}

// ReadLeaseNote returns zero values if a key's value is no LeaseNote.
func ReadLeaseNote(value []byte) (session string, lease time.Duration) {
	if bytes.HasPrefix(value, []byte(leasePrefix)) { // Other values may be large, and each renewal of their session comes here.
		_, _ = fmt.Sscanf(string(value), leaseNote, &session, &lease) // a malformed note has no lease
	}
	return session, lease
}
