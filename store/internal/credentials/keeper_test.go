package credentials

import (
	"os"
	"testing"

	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
	"berth/store/gossip"
)

func TestKeeper_AFailedSaveAsksToBeRepeated(t *testing.T) {
	dir := t.TempDir()
	founder, err := hostcert.Found(hostcert.Identity{Node: "a", Datacenter: "dc1", Server: true}, gossip.NewKey())
	testutil.NoError(t, err)
	testutil.NoError(t, founder.Save(dir))
	k, err := Load(Config{Logger: testutil.Logger(t), Dir: dir, NodeName: "a", Datacenter: "dc1", Server: true})
	testutil.NoError(t, err)
	k.Attach(Gossip{SetKeys: func([][]byte) {}})
	testutil.Equal(t, len(k.SaveFailed()), 0)

	testutil.NoError(t, os.RemoveAll(dir))
	testutil.NoError(t, os.WriteFile(dir, nil, 0o600)) // nothing can be written below a file
	k.unsaved = true
	k.Mend()
	testutil.Equal(t, len(k.SaveFailed()), 1)
}
