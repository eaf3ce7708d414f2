package store

import (
	"os"
	"path/filepath"
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

// withFixture configures a host of `berth init` whose data directory has a file as 0.3.0 wrote it.
func withFixture(t *testing.T, fixture, name string) *Config {
	t.Helper()
	cfg := &Config{Logger: testutil.Logger(t), DataDir: t.TempDir(), SetUpByInit: true}
	data, err := os.ReadFile(filepath.Join("../internal/datadir/testdata", fixture))
	testutil.NoError(t, err)
	testutil.NoError(t, os.WriteFile(filepath.Join(cfg.DataDir, name), data, 0o644))
	return cfg
}

func TestFixtures_LeftKeepsItsReason(t *testing.T) {
	for fixture, want := range map[string]absence{
		"left": absenceLeft, "left-removed": absenceRemoved, "left-revoked": absenceRevoked,
	} {
		cfg := withFixture(t, fixture, "left")
		testutil.NoError(t, os.CopyFS(cfg.DataDir, os.DirFS("../internal/join/hostcert/testdata")))
		testutil.Equal(t, loadAbsence(cfg), want)
	}
	// A revocation ends with the key that it names.
	testutil.Equal(t, loadAbsence(withFixture(t, "left-revoked", "left")), absence(""))
}

func TestFixtures_CertifiedDisablesTheFormerGossipKey(t *testing.T) {
	cfg := withFixture(t, "certified", "certified")
	cfg.EncryptKey = "former"
	k, err := loadCredentials(cfg)
	testutil.NoError(t, err)
	testutil.Equal(t, k.Lost(), true)
	testutil.Equal(t, cfg.EncryptKey, "")
}

func TestFixtures_NewClusterKeepsItsName(t *testing.T) {
	_, err := os.Stat(datadir.NewCluster.In("../internal/datadir/testdata").Path)
	testutil.NoError(t, err)
}
