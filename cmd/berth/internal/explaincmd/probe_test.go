package explaincmd

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"berth/internal/serviceurl"
	"berth/internal/testkit/testutil"
)

// What an agent elsewhere gives to its clients may be another container here.
func TestProbeAll_NotForAnotherHostsAgent(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	route := serviceurl.Route{Address: s.Listener.Addr().String()}
	r := &serviceurl.Report{Instances: []serviceurl.Instance{{Protocol: "tcp", Routes: []serviceurl.Route{route}}}}
	testutil.Equal(t, probeAll(t.Context(), r, true)[0][0].result, "ok")
	testutil.Equal(t, probeAll(t.Context(), r, false)[0][0].result, "not tried")
}

func TestResolverFault_NamesAnAddressThatDNSMayLack(t *testing.T) {
	lookup := Surroundings.Lookup
	t.Cleanup(func() { Surroundings.Lookup = lookup })
	Surroundings.Lookup = func(context.Context, string) ([]string, error) { return nil, &net.DNSError{IsNotFound: true} }
	for address, want := range map[string]bool{"ds.local": true, "192.0.2.7": false} {
		got := resolverFault(t.Context(), "nas.service.consul", serviceurl.Client{A: []string{address}})
		testutil.Equal(t, strings.Contains(got, "It leads to "+address), want)
	}
}

func TestProbe_RealNetwork(t *testing.T) {
	testutil.Offline(t, func(t *testing.T) {
		for _, address := range []string{"169.254.7.7:80", "[fe80::7%lo]:80", "[::ffff:169.254.7.7]:80", "0.0.0.0:80"} {
			testutil.Equal(t, probeRoute(t.Context(), serviceurl.Route{Address: address}).result, "not tried")
		}
		testutil.Equal(t, probeRoute(t.Context(), serviceurl.Route{Address: "192.0.2.1:80"}).result, "no route")

		// docker-proxy accepts a connection, and closes it when nothing listens in the container.
		// This process runs no other test.
		Surroundings.Dial = func(context.Context, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			return ours, theirs.Close()
		}
		testutil.Equal(t, probeRoute(t.Context(), serviceurl.Route{}).result, "closed at once")
	})
}
