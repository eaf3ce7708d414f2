package sidecar

import (
	"net"
	"os"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestRuns_OnlyAtATrustedSocket(t *testing.T) {
	dir := newContainer(t).dir
	l, err := net.Listen("unix", dir+"/socket")
	testutil.NoError(t, err)
	defer func() { _ = l.Close() }()
	testutil.Equal(t, Runs(dir+"/socket"), true)

	testutil.NoError(t, os.Symlink("socket", dir+"/link"))
	testutil.Equal(t, Runs(dir+"/link"), false)
	if os.Geteuid() == 0 {
		testutil.NoError(t, os.Chown(dir+"/socket", 1, 1))
		testutil.Equal(t, Runs(dir+"/socket"), false)
	}
}
