package dockerapi

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/docker/docker/client"

	"berth/internal/testkit/testutil"
)

func TestReadable_HasNoEscapedSocket(t *testing.T) {
	socket := t.TempDir() + "/d.sock"
	listener, err := net.Listen("unix", socket)
	testutil.NoError(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/info") {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusInternalServerError)
	}))
	testutil.NoError(t, server.Listener.Close())
	server.Listener = listener
	server.Start()
	defer server.Close()
	engine, err := client.NewClientWithOpts(client.WithHost("unix://" + socket))
	testutil.NoError(t, err)
	_, cut := engine.Info(t.Context())
	_, failed := engine.ServerVersion(t.Context())
	for want, err := range map[string]error{"EOF": cut, "/version": failed} {
		got := Readable(err)
		if text := got.Error(); strings.Contains(text, "%2F") || !strings.Contains(text, want) || !errors.Is(got, err) {
			t.Errorf("%v has become %v", err, got)
		}
	}
}
