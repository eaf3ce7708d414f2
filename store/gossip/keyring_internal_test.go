package gossip

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/datadir/sealed"
	"berth/internal/testkit/testutil"
)

const (
	testKey  = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	otherKey = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="
)

// started gives the keys of an agent that starts with a configured key and a keyring file.
func started(t *testing.T, key, file string) ([]string, error) {
	t.Helper()
	p := &Pool{cfg: Config{Key: key, KeyringFile: file}, log: testutil.Logger(t)}
	if err := p.loadKeyring(); err != nil || p.keyring == nil {
		return nil, err
	}
	var keys []string
	for _, k := range p.Keys() {
		keys = append(keys, base64.StdEncoding.EncodeToString(k))
	}
	return keys, nil
}

func wantKeys(t *testing.T, key, file string, want ...string) {
	t.Helper()
	got, err := started(t, key, file)
	testutil.NoError(t, err)
	testutil.Equal(t, got, want)
}

func TestKeyring_FileWinsOverTheSetting(t *testing.T) {
	file := filepath.Join(t.TempDir(), "serf", "local.keyring")
	wantKeys(t, "", file)
	wantKeys(t, testKey, file, testKey)
	wantKeys(t, otherKey, file, testKey)
	wantKeys(t, "", file, testKey)
}

// If one letter of a key changes, the result is another valid key. The agent would be alone, without an error.
func TestKeyring_EveryFlippedBitIsPutRight(t *testing.T) {
	file := filepath.Join(t.TempDir(), "local.keyring")
	testutil.NoError(t, os.WriteFile(file, encodeKeyring([]string{otherKey, testKey}), 0o600)) // of an older version
	wantKeys(t, testKey, file, otherKey, testKey)
	good, err := os.ReadFile(file)
	testutil.NoError(t, err)
	for i := range 8 * len(good) {
		b := bytes.Clone(good)
		b[i/8] ^= 1 << (i % 8)
		testutil.NoError(t, os.WriteFile(file, b, 0o600))
		wantKeys(t, testKey, file, otherKey, testKey)
	}
}

func TestKeyring_LostFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "local.keyring")
	wantKeys(t, testKey, file, testKey)
	lost := make([]byte, 50)
	testutil.NoError(t, os.WriteFile(file, lost, 0o600))
	for _, other := range []string{"", otherKey} { // nothing says that this is the cluster's key
		if _, err := started(t, other, file); err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), "copy the file from another agent") {
			t.Errorf("got %v", err)
		}
	}
	wantKeys(t, testKey, file, testKey)
	wantKeys(t, "", file, testKey)
	testutil.NoError(t, os.WriteFile(file, []byte("{"), 0o600))
	testutil.NoError(t, os.Remove(file+sealed.Suffix))
	if _, err := started(t, testKey, file); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("an old file that is cut short: %v", err)
	}
}

// An agent starts on a full disk, and saves its keys as soon as there is space.
func TestKeyring_NoRoom(t *testing.T) {
	file := filepath.Join(t.TempDir(), "local.keyring")
	testutil.NoError(t, os.MkdirAll(file+sealed.Suffix+"/x", 0o700)) // cannot be replaced
	p := &Pool{cfg: Config{Key: testKey, KeyringFile: file}, log: testutil.Logger(t)}
	testutil.NoError(t, p.loadKeyring())
	testutil.Equal(t, len(p.Keys()), 1)
	if _, err := os.Stat(file); err == nil {
		t.Error("the file could be written: the test shows nothing")
	}
	testutil.NoError(t, os.RemoveAll(file+sealed.Suffix))
	p.saveKeyring()
	wantKeys(t, "", file, testKey)
}

func TestKeyring_RotationIsKept(t *testing.T) {
	file := filepath.Join(t.TempDir(), "local.keyring")
	p, err := New(Config{Logger: testutil.Logger(t), Name: "n", BindAddr: "127.0.0.1", AdvertiseAddr: "127.0.0.1", Key: testKey, KeyringFile: file})
	testutil.NoError(t, err)
	testutil.Start(t, func(ctx context.Context) error { return p.Run(ctx) })
	for _, op := range [][2]string{{"install", otherKey}, {"use", otherKey}, {"remove", testKey}} {
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if r := p.Keyring(op[0], op[1], 0, false); r.Error != "" {
				return fmt.Errorf("%s: %s %v", op[0], r.Error, r.Messages)
			}
			return nil
		})
	}
	// An agent that is killed now has the new key, and so has one that is killed later.
	copied := filepath.Join(t.TempDir(), "local.keyring")
	testutil.NoError(t, os.CopyFS(filepath.Dir(copied), os.DirFS(filepath.Dir(file))))
	wantKeys(t, testKey, copied, otherKey)
	testutil.Eventually(t, 3*saveEvery, 10*time.Millisecond, func() error {
		if _, err := os.Stat(p.changedKeyring()); err == nil {
			return fmt.Errorf("%s is still there", p.changedKeyring())
		}
		return nil
	})
	wantKeys(t, testKey, file, otherKey)
}

func TestKeyring_AsSaved(t *testing.T) {
	const key = "AAAAAAAAAAAAAAAAAAAA//=="
	testutil.AsSaved(t, "[\n  \""+key+"\"\n]\n", func(t *testing.T, saved string) {
		keys, err := parseKeyring([]byte(saved))
		testutil.NoError(t, err)
		testutil.Equal(t, keys, []string{key})
	})
}
