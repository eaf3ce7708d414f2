package transport_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/transport"
)

func TestRoundTrip_DoesNotOutwaitItsContextBehindOtherDials(t *testing.T) {
	dialing, release := make(chan struct{}, 3), make(chan struct{})
	tr := transport.New(transport.Config{Logger: testutil.Logger(t), Dial: func(context.Context, string) (net.Conn, error) {
		dialing <- struct{}{}
		<-release
		return nil, errors.New("no route")
	}})
	defer tr.Close()
	get := func(ctx context.Context) error {
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:1/", nil)
		_, err := tr.RoundTrip(req)
		return err
	}
	var others sync.WaitGroup
	defer others.Wait()
	defer close(release)
	for range 2 { // one for each connection to the peer
		others.Go(func() { _ = get(t.Context()) })
		<-dialing
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := get(ctx); !errors.Is(err, context.Canceled) || !transport.NotSent(err) {
		t.Errorf("got %v", err)
	}
}
