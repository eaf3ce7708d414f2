package transport

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"

	"golang.org/x/net/http2"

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

// A server keeps a buffer of the largest frame that it has sent on a connection, and each client has a connection.
func TestClientConn_AsksForSmallFrames(t *testing.T) {
	l := testutil.Listen(t)
	conn, err := net.Dial("tcp", l.Addr().String())
	testutil.NoError(t, err)
	server, err := l.Accept()
	testutil.NoError(t, err)
	defer func() { _ = server.Close() }()
	cc, err := new(Transport).newClientConn(t.Context(), l.Addr().String(), conn, nil)
	testutil.NoError(t, err)
	defer func() { _ = cc.Close() }()

	_, err = io.ReadFull(server, make([]byte, len(http2.ClientPreface)))
	testutil.NoError(t, err)
	settings, err := http2.NewFramer(nil, server).ReadFrame()
	testutil.NoError(t, err)
	size, _ := settings.(*http2.SettingsFrame).Value(http2.SettingMaxFrameSize)
	testutil.Equal(t, int(size), 16<<10)
}
