package recovery

import (
	"testing"

	"berth/internal/join/clusterid"
	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
)

func TestBackup_Unrelated(t *testing.T) {
	id, other := clusterid.Successor(""), &hostcert.Roster{ID: "other"}
	b := Backup{Datacenter: "dc1", Cluster: id, Roster: &hostcert.Roster{ID: "own"}}
	stranger := clusterid.Successor("")
	testutil.Equal(t, b.Unrelated(stranger, "dc1", other), true)
	testutil.Equal(t, b.Unrelated(stranger, "dc2", b.Roster), true)
	testutil.Equal(t, b.Unrelated(stranger, "dc1", b.Roster), false)
	testutil.Equal(t, b.Unrelated(stranger, "dc1", &hostcert.Roster{Absorbed: map[string]int64{"own": 1}}), false)
	testutil.Equal(t, b.Unrelated(clusterid.Successor(id), "dc1", other), false)
	b.Cluster = "" // as from 0.3.0
	testutil.Equal(t, b.Unrelated(stranger, "dc1", other), true)
	testutil.Equal(t, b.Unrelated(stranger, "dc1", nil), false)
}

func TestBackup_OutranksARecoveryUnderAWrongClock(t *testing.T) {
	const key = "AAAAAAAAAAAAAAAAAAAAAA=="
	first, err := NewAuthority("a", "dc1", key, nil)
	testutil.NoError(t, err)
	client := &hostcert.Credentials{Key: hostcert.NewKey(), Grant: hostcert.Grant{Roster: first.Roster.ForClient()}}
	client.Roster.Serial = 1 << 62
	next, err := (&Backup{Datacenter: "dc1", Primary: "dc1", Roster: first.Roster}).Certify("b", client, key)
	testutil.NoError(t, err)
	testutil.Equal(t, next.Roster.ClientSerial > client.Roster.Serial, true)
}
