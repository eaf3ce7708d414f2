package transport

import (
	"context"
	"net/http"
	"testing"

	"berth/internal/testkit/testutil"
)

// turnedAway knows this error of net/http only by its text.
func TestSend_ConnectionEndsAfterTheReservation(t *testing.T) {
	tr := New(Config{Logger: testutil.Logger(t), Listener: testutil.Listen(t)})
	testutil.Start(t, func(ctx context.Context) error { return tr.Serve(ctx, http.NotFoundHandler()) })
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+tr.Addr().String(), nil)
	testutil.NoError(t, err)
	cc, err := tr.pool.conn(t.Context(), req.URL.Host, 0)
	testutil.NoError(t, err)
	resp, err := cc.send(req)
	testutil.NoError(t, err)
	testutil.NoError(t, resp.Body.Close())

	testutil.Equal(t, cc.reserve(), true)
	testutil.NoError(t, cc.Close())
	if _, err := cc.send(req); !NotSent(err) || !turnedAway(err) {
		t.Errorf("a request on a closed connection would not be sent again: %v", err)
	}
}
