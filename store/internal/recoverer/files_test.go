package recoverer

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/backupfile"
	"berth/internal/testkit/testutil"
)

const dataOf040 = "../../../internal/datadir/testdata/3d74164/"

func TestFixtures_AScheduledBackupIsFoundAndRead(t *testing.T) {
	files, err := backupfile.List(filepath.Join(dataOf040, "server", datadir.Backups.Name))
	if err != nil || len(files) != 1 {
		t.Fatalf("got %v, %v, want one backup", files, err)
	}
	archive, err := os.ReadFile(files[0].Path)
	testutil.NoError(t, err)
	b, err := ReadBackup(archive)
	testutil.NoError(t, err)
	testutil.Equal(t, []string{b.Datacenter, b.Primary, b.Cluster}, []string{"dc1", "dc1", "HIJ3APWHAZX4ZIJMECHCEUK23K"})
	testutil.Equal(t, files[0].Series, backupfile.SeriesOf("s1", b.Cluster))
	testutil.Equal(t, files[0].Time, b.Time.Truncate(time.Second))
	testutil.Equal(t, slices.ContainsFunc(b.OnServers, func(s *berth.ServiceInstance) bool { return s.Node != "s1" }), false)
	testutil.Equal(t, slices.ContainsFunc(b.OnServers, func(s *berth.ServiceInstance) bool { return s.ID == berth.ConsulServiceID }), true)
	addresses := map[string]string{}
	for _, h := range b.Roster.Hosts {
		addresses[h.Node] = h.Gossip
	}
	testutil.Equal(t, addresses, map[string]string{"s1": "127.251.1.2:8301", "c1": "127.251.1.3:8301", "c2": "127.251.1.4:8301"})
	testutil.Equal(t, b.Roster.Removed("dc1", "c3"), true)
}

func TestFixtures_RecoveringKeepsItsName(t *testing.T) {
	_, err := os.Stat(datadir.Recovering.In(dataOf040 + "server").Path)
	testutil.NoError(t, err)
}
