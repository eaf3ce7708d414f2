package client

import (
	"testing"
	"testing/fstest"

	"berth/internal/testkit/testutil"
)

func TestStartAdvice_NamesTheUnitIfSystemdRuns(t *testing.T) {
	root := fstest.MapFS{"lib/systemd/system/berth.service": {}}
	testutil.Equal(t, startAdvice(root), "start one with `berth agent`")
	root["run/systemd/system"] = new(fstest.MapFile)
	testutil.Equal(t, startAdvice(root), "start it with `sudo systemctl start berth`")
}
