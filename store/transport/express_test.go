package transport_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"berth/internal/host/sockets"
	"berth/internal/testkit/testutil"
	"berth/store/transport"
)

func TestCall_GoesExpressUnderLoad(t *testing.T) {
	for name, tls := range map[string]transport.TLS{"plain": nil, "from a key": keys(t, "a")} {
		t.Run(name, func(t *testing.T) {
			l, err := sockets.ListenTCP("a test", "127.0.0.1", 0)
			testutil.NoError(t, err)
			from, to := listen(t, tls), transport.New(transport.Config{Logger: testutil.Logger(t), Listener: l, TLS: tls})
			testutil.Start(t, func(ctx context.Context) error {
				return to.Serve(ctx, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/forget" {
						from.Forget(l.Addr().String())
						<-r.Context().Done()
					}
					_, _ = fmt.Fprint(w, r.Proto, transport.PeerCertificates(r.Context()) != nil)
				}))
			})
			call := func(path, proto string) error {
				req, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+l.Addr().String()+path, nil)
				resp, err := from.Call(req, nil)
				if err != nil {
					return err
				}
				got, err := io.ReadAll(resp.Body)
				if want := fmt.Sprint(proto, tls != nil); string(got) != want {
					err = fmt.Errorf("got %q, want %q", got, want)
				}
				return errors.Join(err, resp.Body.Close())
			}
			warmUp := func() {
				testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error { return call("/", "berth-express") })
			}
			testutil.NoError(t, call("/", "HTTP/2.0"))
			warmUp()
			if err := call("/forget", "berth-express"); err == nil || transport.NotSent(err) || errors.Is(err, context.Canceled) {
				t.Errorf("a request that ran at a forgotten peer: %v", err)
			}
			warmUp()
			from.Redial()
			testutil.NoError(t, call("/", "HTTP/2.0"))
			from.Forget(l.Addr().String())
			warmUp()
			to.Drain(0)
			testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
				if err := call("/", "berth-express"); !transport.NotSent(err) {
					return fmt.Errorf("a request to a peer that drains: %v", err)
				}
				return nil
			})
		})
	}
}
