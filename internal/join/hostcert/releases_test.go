package hostcert

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

// Both hosts are of a cluster from which c3 was removed. The client's roster has only its key, without a name.
func TestLoad_RostersOf040RefuseARevokedClient(t *testing.T) {
	revoked, err := base64.StdEncoding.DecodeString("YBwKw5BT8M4QM7AV1MM0jKseofQFZzLt0l7sCQUXoeA=")
	testutil.NoError(t, err)
	for _, role := range []string{"client", "server"} {
		t.Run(role, func(t *testing.T) {
			dir := "../../datadir/testdata/3d74164/" + role
			c, err := Load(dir, nil)
			testutil.NoError(t, err)
			testutil.HoldsJSON(t, json.RawMessage(c.encode()), datadir.Credentials.In(dir).Path)
			trust, err := NewTrust(*c)
			testutil.NoError(t, err)
			_, err = trust.Identify([]*x509.Certificate{{PublicKey: ed25519.PublicKey(revoked)}})
			testutil.Equal(t, err, ErrRevoked)
		})
	}
}
