package httpapi

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// A datagram socket, such as that of syslog, accepts no connection although its process runs.
func TestListenUnix_KeepsALiveSocketOfAnotherType(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	other, err := net.ListenPacket("unixgram", path)
	testutil.NoError(t, err)
	defer other.Close()
	if _, err := listenUnix(path, UnixSocket{}); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Fatalf("got %v", err)
	}
}
