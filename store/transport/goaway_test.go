package transport_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"berth/internal/testkit/testutil"
	"berth/store/transport"
)

// awaitFrame skips the frames of other types.
func awaitFrame[F http2.Frame](framer *http2.Framer) (F, error) {
	for {
		frame, err := framer.ReadFrame()
		if wanted, ok := frame.(F); ok || err != nil {
			return wanted, err
		}
	}
}

func TestDrain_TellsAnIdlePeerToGoAway(t *testing.T) {
	server := serve(t, nil)
	conn, err := net.Dial("tcp", server.Addr().String())
	testutil.NoError(t, err)
	defer func() { _ = conn.Close() }()
	testutil.NoError(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
	_, err = io.WriteString(conn, http2.ClientPreface)
	testutil.NoError(t, err)
	framer := http2.NewFramer(conn, conn)
	testutil.NoError(t, framer.WriteSettings())
	_, err = awaitFrame[*http2.SettingsFrame](framer)
	testutil.NoError(t, err)

	server.Drain(time.Hour)
	goAway, err := awaitFrame[*http2.GoAwayFrame](framer)
	testutil.NoError(t, err)
	testutil.Equal(t, goAway.ErrCode, http2.ErrCodeNo)
}

// fakePeer returns a connection to a peer that gives each request to react.
func fakePeer(t *testing.T, react func(*http2.Framer, uint32) error) (net.Conn, error) {
	listener := testutil.Listen(t)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = conn.Close() })
	peer, err := listener.Accept()
	if err != nil {
		return nil, err
	}
	running.Go(func() {
		defer func() { _ = peer.Close() }()
		framer := http2.NewFramer(peer, peer)
		_, err := io.CopyN(io.Discard, peer, int64(len(http2.ClientPreface)))
		if err == nil {
			err = framer.WriteSettings()
		}
		for err == nil {
			var data *http2.DataFrame
			if data, err = awaitFrame[*http2.DataFrame](framer); err == nil && data.StreamEnded() {
				err = react(framer, data.StreamID)
			}
		}
	})
	return conn, nil
}

func TestRoundTrip_RepeatsOnlyWhatThePeerHasNotTaken(t *testing.T) {
	goAway := func(f *http2.Framer, _ uint32) error { return f.WriteGoAway(0, http2.ErrCodeNo, nil) }
	for name, c := range map[string]struct {
		react    func(*http2.Framer, uint32) error
		fakes    int  // the connections that reach the fake; later ones reach a real server
		oneShot  bool // the body can be read only once
		answered bool
		notSent  bool
	}{
		"goes away before the request": {react: goAway, fakes: 1, answered: true},
		"goes away on all connections": {react: goAway, fakes: 2, answered: true},
		"always goes away":             {react: goAway, fakes: 100, notSent: true},
		"the body is spent":            {react: goAway, fakes: 1, oneShot: true, notSent: true},
		"refuses the stream": {fakes: 1, answered: true, react: func(f *http2.Framer, id uint32) error {
			return f.WriteRSTStream(id, http2.ErrCodeRefusedStream)
		}},
		"fails the stream": {fakes: 1, react: func(f *http2.Framer, id uint32) error {
			return f.WriteRSTStream(id, http2.ErrCodeInternal)
		}},
		"goes away after the request": {fakes: 1, react: func(f *http2.Framer, id uint32) error {
			_ = f.WriteGoAway(id, http2.ErrCodeNo, nil)
			return io.EOF
		}},
		"dies": {fakes: 1, react: func(*http2.Framer, uint32) error { return io.EOF }},
	} {
		t.Run(name, func(t *testing.T) {
			to, dials := listen(t, nil), 0
			from := transport.New(transport.Config{Logger: testutil.Logger(t), Dial: func(_ context.Context, addr string) (net.Conn, error) {
				if dials++; dials <= c.fakes {
					return fakePeer(t, c.react)
				}
				return net.Dial("tcp", addr)
			}})
			defer from.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+to.Addr().String()+"/", strings.NewReader("body"))
			testutil.NoError(t, err)
			if c.oneShot {
				req.GetBody = nil
			}
			resp, err := from.RoundTrip(req)
			if (err == nil) != c.answered || transport.NotSent(err) != c.notSent {
				t.Fatalf("answered: %t, not sent: %t (%v)", err == nil, transport.NotSent(err), err)
			}
			if c.answered {
				answer, err := io.ReadAll(resp.Body)
				testutil.NoError(t, err)
				testutil.NoError(t, resp.Body.Close())
				testutil.Equal(t, string(answer), "PUT / 4")
			}
		})
	}
}

type notedConn struct {
	net.Conn
	closed chan<- struct{}
}

func (c notedConn) Close() error {
	c.closed <- struct{}{}
	return c.Conn.Close()
}

func TestRedial_ClosesAConnectionAfterItsLastRequest(t *testing.T) {
	closed := make(chan struct{}, 2)
	awaitClose := func(which string) {
		t.Helper()
		select {
		case <-closed:
		case <-time.After(20 * time.Second):
			t.Fatalf("the %s connection stays open", which)
		}
	}
	var dials atomic.Int32
	from := transport.New(transport.Config{Logger: testutil.Logger(t), Dial: func(_ context.Context, addr string) (net.Conn, error) {
		dials.Add(1)
		conn, err := net.Dial("tcp", addr)
		return notedConn{conn, closed}, err
	}})
	defer from.Close()
	to := transport.New(transport.Config{Logger: testutil.Logger(t), Listener: testutil.Listen(t)})
	arrived, release := make(chan struct{}), make(chan struct{})
	testutil.Start(t, func(ctx context.Context) error {
		return to.Serve(ctx, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("hold") {
				close(arrived)
				select {
				case <-release:
				case <-r.Context().Done():
				}
			}
			_, _ = io.WriteString(w, "done")
		}))
	})
	held := make(chan error, 1)
	go func() { held <- ask(from, to, "hold") }()
	<-arrived
	testutil.NoError(t, ask(from, to, ""))
	testutil.Equal(t, dials.Load(), int32(2))

	from.Redial()
	awaitClose("idle")
	close(release)
	testutil.NoError(t, <-held)
	awaitClose("busy")
}

func TestRoundTrip_KeepsOneConnectionWhileItIsInUse(t *testing.T) {
	const unused = 200 * time.Millisecond
	to, closed := serve(t, nil), make(chan struct{}, 10)
	dials := 0
	from := transport.New(transport.Config{Logger: testutil.Logger(t), CloseUnused: unused,
		Dial: func(_ context.Context, addr string) (net.Conn, error) {
			dials++
			conn, err := net.Dial("tcp", addr)
			return notedConn{conn, closed}, err
		}})
	defer from.Close()
	for round := range 2 {
		testutil.NoError(t, ask(from, to, "for="+(2*unused).String()))
		testutil.Equal(t, dials, round+1)
		select {
		case <-closed:
		case <-time.After(20 * time.Second):
			t.Fatal("the unused connection stays open")
		}
	}
}

// An agent forwards one value for each prefix of keys that it blocks.
func TestRoundTrip_CarriesManyHeaderValues(t *testing.T) {
	from := transport.New(transport.Config{Logger: testutil.Logger(t)})
	defer from.Close()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+serve(t, nil).Addr().String(), nil)
	testutil.NoError(t, err)
	req.Header["Berth-Blocked-Keys"] = strings.Fields(strings.Repeat("prefix ", 2000))
	resp, err := from.RoundTrip(req)
	testutil.NoError(t, err)
	testutil.NoError(t, resp.Body.Close())
	testutil.Equal(t, resp.StatusCode, http.StatusOK)
}
