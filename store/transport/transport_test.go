package transport_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"berth/internal/host/sockets"
	"berth/internal/testkit/testutil"
	"berth/store/transport"
)

func listen(t *testing.T, tls transport.TLS) *transport.Transport {
	t.Helper()
	l, err := sockets.ListenTCP("a test", "127.0.0.1", 0)
	testutil.NoError(t, err)
	tr := transport.New(transport.Config{Logger: testutil.Logger(t), Listener: l, TLS: tls})
	testutil.Start(t, func(ctx context.Context) error {
		return tr.Serve(ctx, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			b, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%s %s %d", r.Method, r.URL, len(b))
		}))
	})
	return tr
}

func keys(t *testing.T, all ...string) *transport.KeyTLS {
	t.Helper()
	var raw [][]byte
	for _, k := range all {
		raw = append(raw, []byte(strings.Repeat(k, 32)))
	}
	k, err := transport.NewKeyTLS(func() [][]byte { return raw })
	testutil.NoError(t, err)
	return k
}

func get(from, to *transport.Transport) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	addr := to.Addr().String()
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+addr+"/a%2Fb?c=d", bytes.NewReader(make([]byte, 100_000)))
	if err != nil {
		return "", err
	}
	resp, err := from.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return string(b), err
}

func TestTransport_OnePortCarriesRaftAndHTTP(t *testing.T) {
	for name, tls := range map[string]transport.TLS{"plain": nil, "from a key": keys(t, "a")} {
		t.Run(name, func(t *testing.T) {
			a, b := listen(t, tls), listen(t, tls)
			body, err := get(a, b)
			testutil.NoError(t, err)
			testutil.Equal(t, body, "PUT /a%2Fb?c=d 100000")
			out, err := a.DialRaft(b.Addr().String(), time.Second)
			testutil.NoError(t, err)
			go out.Write([]byte("vote"))
			in, err := b.RaftListener().Accept()
			testutil.NoError(t, err)
			got := make([]byte, 4)
			_, err = io.ReadFull(in, got)
			testutil.NoError(t, err)
			testutil.Equal(t, string(got), "vote")
		})
	}
}

func TestTransport_KeysThatDiffer(t *testing.T) {
	if _, err := get(listen(t, keys(t, "a")), listen(t, keys(t, "b"))); err == nil || !strings.Contains(err.Error(), "encrypt key differs") {
		t.Errorf("other key: %v", err)
	} else if !transport.NotSent(err) {
		t.Error("a failed handshake is not known to have sent nothing")
	}
	for name, p := range map[string][2]transport.TLS{"plain to TLS": {nil, keys(t, "a")}, "TLS to plain": {keys(t, "a"), nil}} {
		if _, err := get(listen(t, p[0]), listen(t, p[1])); err == nil {
			t.Errorf("%s: answered", name)
		}
	}
}

// clockAt is the TLS of a host whose clock shows another time.
type clockAt struct {
	transport.TLS
	now time.Time
}

func (c clockAt) set(config *tls.Config) *tls.Config {
	config.Time = func() time.Time { return c.now }
	return config
}

func (c clockAt) Server() *tls.Config { return c.set(c.TLS.Server()) }
func (c clockAt) Client() *tls.Config { return c.set(c.TLS.Client()) }

// A host without a battery for its clock joins before it knows the time.
func TestTransport_ClocksThatDiffer(t *testing.T) {
	right := listen(t, keys(t, "a"))
	for _, at := range []time.Time{time.Unix(60, 0), time.Now().AddDate(50, 0, 0)} {
		wrong := listen(t, clockAt{keys(t, "a"), at})
		for _, p := range [][2]*transport.Transport{{wrong, right}, {right, wrong}} {
			if _, err := get(p[0], p[1]); err != nil {
				t.Errorf("with the clock of one of them at %v: %v", at, err)
			}
		}
	}
}

func TestTransport_RotationHasNoBreak(t *testing.T) {
	before, during, used, after := keys(t, "a"), keys(t, "a", "b"), keys(t, "b", "a"), keys(t, "b")
	for i, p := range [][2]transport.TLS{{before, during}, {during, used}, {used, during}, {used, after}, {after, used}} {
		if _, err := get(listen(t, p[0]), listen(t, p[1])); err != nil {
			t.Errorf("step %d: %v", i, err)
		}
	}
}

func TestTransport_RoundTrip_NobodyThere(t *testing.T) {
	a := listen(t, nil)
	req, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/", testutil.FreePort(t)), nil)
	testutil.NoError(t, err)
	if _, err := a.RoundTrip(req); err == nil || !transport.NotSent(err) {
		t.Errorf("got %v", err)
	}
}

func TestTransport_IgnoresForeignBytes(t *testing.T) {
	a := listen(t, nil)
	for _, hello := range []string{"\x16\x03\x01", "GET / HTTP/1.1\r\n\r\n", "\xff\xff", "PRI nonsense"} {
		c, err := net.Dial("tcp", a.Addr().String())
		testutil.NoError(t, err)
		_, _ = c.Write([]byte(hello))
		c.Close()
	}
	_, err := get(a, a)
	testutil.NoError(t, err)
}

// A web page can make a browser send HTTP/1.1 to this port, which has no other guard without a key.
func TestTransport_BrowsersGetNoAnswer(t *testing.T) {
	a := listen(t, nil)
	for _, request := range []string{"POST /v1/kv/a", "PUT /v1/kv/a", "PATCH /v1/kv/a", "GET /v1/kv/a", "PRI /v1/kv/a", "PRI *"} {
		c, err := net.Dial("tcp", a.Addr().String())
		testutil.NoError(t, err)
		testutil.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
		_, err = fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: evil.example\r\nUpgrade: h2c\r\nContent-Length: 1\r\n\r\nx", request)
		testutil.NoError(t, err)
		// The port may greet in HTTP/2, which means nothing to such a request.
		if answer, _ := io.ReadAll(c); bytes.Contains(answer, []byte("HTTP/1")) {
			t.Errorf("%s: %q", request, answer)
		}
		c.Close()
	}
}

func TestTransport_ConnectionsPerAddress(t *testing.T) {
	listen := func(handshake time.Duration) (dial func() net.Conn) {
		l, err := sockets.ListenTCP("a test", "127.0.0.1", 0)
		testutil.NoError(t, err)
		tr := transport.New(transport.Config{
			Logger: testutil.Logger(t), Listener: l, ConnsPerAddr: 2, Handshake: handshake,
		})
		testutil.Start(t, func(ctx context.Context) error { return tr.Serve(ctx, http.NotFoundHandler()) })
		return func() net.Conn {
			c, err := net.Dial("tcp", l.Addr().String())
			testutil.NoError(t, err)
			t.Cleanup(func() { c.Close() })
			testutil.NoError(t, c.SetReadDeadline(time.Now().Add(5*time.Second)))
			return c
		}
	}
	awaitClose := func(c net.Conn) {
		t.Helper()
		if _, err := c.Read(make([]byte, 1)); err == nil || os.IsTimeout(err) {
			t.Errorf("the connection was not closed: %v", err)
		}
	}
	dial := listen(time.Hour) // only the limit on connections can close the third
	dial()
	dial()
	awaitClose(dial())

	dial = listen(time.Second)
	for _, silent := range []net.Conn{dial(), dial()} {
		awaitClose(silent)
	}
	testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error {
		c := dial()
		if err := c.SetReadDeadline(time.Now().Add(50 * time.Millisecond)); err != nil {
			return err
		}
		_, err := c.Read(make([]byte, 1))
		if ne, ok := err.(net.Error); !ok || !ne.Timeout() {
			return fmt.Errorf("places were not given back: %v", err)
		}
		return nil
	})
}
