package store

import "sync/atomic"

// maxHeldBytes limits the bodies of API requests that wait for a server or a leader. The limits on
// connections alone would allow hundreds of megabytes while the servers are down.
const maxHeldBytes = 16 << 20

// heldBodies counts the bytes of requests that wait. The zero value is ready.
type heldBodies struct{ bytes atomic.Int64 }

// hold reports whether there is room for a body. If so, the caller must release it.
func (h *heldBodies) hold(size int) bool {
	if h.bytes.Add(int64(size)) > maxHeldBytes && size > 0 {
		h.release(size)
		return false
	}
	return true
}

func (h *heldBodies) release(size int) { h.bytes.Add(-int64(size)) }
