package rpcmux

import (
	"context"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"berth/internal/signal"
)

// stallLimit is how long a response waits for its client. That gives up earlier on a user who does not read.
const stallLimit = 2 * time.Minute

// response is a request at the server, and its http.ResponseWriter.
type response struct {
	link    *link
	number  uint64
	request []byte
	ctx     context.Context
	cancel  context.CancelFunc

	unread   atomic.Int32 // pieces without a credit
	credited signal.Broadcast

	// Only the handler's goroutine uses these.
	header http.Header
	begun  bool
	piece  []byte // not sent yet
	err    error
}

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) {
	if !w.begun {
		w.begun, w.piece = true, appendHead(w.piece, w.header, strconv.Itoa(status))
	}
}

func (w *response) Write(p []byte) (n int, err error) {
	w.WriteHeader(http.StatusOK)
	for n < len(p) {
		if len(w.piece) >= pieceSize && w.flush(kindPiece) != nil {
			break
		}
		size := min(len(p)-n, pieceSize-len(w.piece))
		w.piece = append(w.piece, p[n:n+size]...)
		n += size
	}
	return n, w.err
}

// FlushError is for http.ResponseController.
func (w *response) FlushError() error { return w.flush(kindPiece) }

// SetReadDeadline has no effect, since the request has arrived whole.
func (w *response) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline has no effect: stallLimit applies.
func (w *response) SetWriteDeadline(time.Time) error { return nil }

// flush sends the current piece. After an error nothing more is sent.
func (w *response) flush(kind byte) error {
	w.WriteHeader(http.StatusOK)
	if w.err == nil {
		w.err = w.awaitRoom()
	}
	if w.err == nil {
		w.unread.Add(1)
		w.link.send(frame{kind, w.number, w.piece})
		w.piece = w.piece[:0]
	}
	return w.err
}

// awaitRoom waits until both the call and the connection can take a piece, so that a slow reader holds up no other.
func (w *response) awaitRoom() error {
	if err := w.await(&w.credited, func() bool { return w.unread.Load() < window }); err != nil {
		return err
	}
	return w.await(&w.link.room, func() bool { return !w.link.full() })
}

func (w *response) await(changed *signal.Broadcast, ready func() bool) error {
	for w.ctx.Err() == nil && !ready() {
		next := changed.Wait()
		if ready() {
			break
		}
		select {
		case <-next:
		case <-w.ctx.Done():
		case <-time.After(stallLimit):
			return os.ErrDeadlineExceeded
		}
	}
	return w.ctx.Err()
}
