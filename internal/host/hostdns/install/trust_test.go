package install

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

// readFixture reads a copy, since the checkout may belong to another user.
func readFixture(t *testing.T, fixture string) (*record.Record, error) {
	data, err := os.ReadFile(fixture)
	testutil.NoError(t, err)
	path := filepath.Join(t.TempDir(), "host-dns.json")
	testutil.NoError(t, os.WriteFile(path, data, 0o600))
	return record.Read(path)
}

func addToRecord(b *hosttest.Bench, change string) {
	b.Write(hostdns.RecordFile, strings.Replace(b.Read(hostdns.RecordFile), `"changes": [`, `"changes": [`+change+",", 1))
}

func TestRecord_ItsCommandsAreNotRun(t *testing.T) {
	for _, change := range []string{
		`{"undo": ["touch", "/x"]}`,
		`{"do": ["systemctl", "daemon-reload", "touch"], "undo": ["touch", "/x"]}`,
		`{"step": "touch", "args": ["touch"], "do": ["touch", "/x"]}`,
	} {
		b := hosttest.New(t)
		applyPlan(t, b, Options{})
		addToRecord(b, change)
		b.Settle = time.Millisecond
		hosttest.WantError(t, planFor(t, b, Options{}).apply(t.Context(), []string{"missing.example."}), "rolled back")
		addToRecord(b, change)
		testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
		if ran := fmt.Sprint(b.Programs.Ran); strings.Contains(ran, "touch") {
			t.Errorf("with %s, root ran %s", change, ran)
		}
	}
}

func TestRecord_RootIgnoresWhatAnotherUserCanWrite(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	for name, replace := range map[string]func(path string) error{
		"owner": func(path string) error { return os.Chown(path, 1000, 1000) },
		"mode":  func(path string) error { return os.Chmod(path, 0o666) },
		"link": func(path string) error {
			return errors.Join(os.Rename(path, path+".x"), os.Symlink(path+".x", path), os.Lchown(path, 1000, 1000))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosttest.New(t)
			forge := func() {
				addToRecord(b, `{"path": "/etc/forged", "before": {"kind": "file", "data": "eA=="}}`)
				b.Write(hostdns.UpstreamsFile, "nameserver 10.6.6.6\n")
				testutil.NoError(t, errors.Join(replace(b.Path(hostdns.RecordFile)), replace(b.Path(hostdns.UpstreamsFile))))
			}
			applyPlan(t, b, Options{})
			forge()
			applyPlan(t, b, Options{})
			hosttest.Contains(t, b.Read(hostdns.UpstreamsCopy), "10.9.9.9")
			forge()
			testutil.NoError(t, Uninstall(t.Context(), b.Host, false, true))
			testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)

			applyPlan(t, b, Options{})
			forge()
			b.Remove(hostdns.CopyDir)
			hosttest.WantError(t, Uninstall(t.Context(), b.Host, false, true), "another user than root", "install -D")
			b.Gone("/etc/forged")
		})
	}
}

// A release up to 0.4.0 sees only the commands in the data directory's record, and writes only such commands.
func TestRecord_StepsAndTheCommandsOfReleases(t *testing.T) {
	for host, prepare := range hosttest.Hosts {
		b := hosttest.New(t)
		prepare(b)
		hosttest.UnderSystemd(b)
		applyPlan(t, b, Options{Link: host == "resolved"})
		typed := b.Read(hostdns.StateCopy)
		testutil.Equal(t, strings.Contains(typed, "systemctl"), false)
		b.Write(hostdns.RecordFile, strings.NewReplacer(`"step"`, `"a"`, `"args"`, `"b"`).Replace(b.Read(hostdns.RecordFile)))
		r, err := record.Load(b.Host)
		testutil.NoError(t, err)
		testutil.NoError(t, record.Save(b.Host, r))
		testutil.Equal(t, b.Read(hostdns.StateCopy), typed)
	}
}

func TestRecord_StoredSteps(t *testing.T) {
	const fixture = "../testdata/steps/host-dns.json"
	r, err := readFixture(t, fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)
	for _, c := range r.Changes {
		if c.Path == "" && len(c.Do()) == 0 {
			t.Errorf("the step %q is unknown", c.Step)
		}
	}
}

func TestRecord_AnEarlierOneOfRootsIsPutBack(t *testing.T) {
	b := hosttest.New(t)
	applyPlan(t, b, Options{})
	path := b.Path(hostdns.RecordFile)
	testutil.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(-time.Minute)))
	testutil.NoError(t, os.Rename(path, path+".kept"))
	b.Write(hostdns.ResolvConfPath, "nameserver 10.5.5.5\n")
	applyPlan(t, b, Options{})
	testutil.NoError(t, os.Rename(path+".kept", path))
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, true))
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), "nameserver 10.5.5.5\n")
}
