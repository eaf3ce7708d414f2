package lastaddr

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/datadir/disk"
	"berth/internal/testkit/testutil"
)

const serfSnapshot = "alive: me 10.0.0.1:8301\nalive: a b 10.0.0.2:8301\nclock: 3\n" +
	"alive: c 10.0.0.3:8301\nnot-alive: c\nalive: a b [fd00::2]:8301\nalive: cut 10.0"

func TestParseMembers(t *testing.T) {
	testutil.Equal(t, parseMembers(serfSnapshot),
		map[string]string{"me": "10.0.0.1:8301", "a b": "[fd00::2]:8301", "c": "10.0.0.3:8301"})
}

func FuzzParseMembers(f *testing.F) {
	f.Add(serfSnapshot)
	f.Fuzz(func(t *testing.T, text string) {
		for _, addr := range parseMembers(text) {
			if strings.ContainsAny(addr, " \n") || !strings.Contains(text, addr) {
				t.Errorf("address %q", addr)
			}
		}
	})
}

func TestSave_TunnelYieldsOnlyToConfiguration(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		name   string
		chosen bool
		want   string
	}{{"eth0", true, "eth0"}, {"wg0", true, "wg0"}, {"eth0", true, "wg0"}, {"eth0", false, "eth0"}} {
		testutil.NoError(t, Save(dir, netip.MustParseAddr("10.0.0.1"), step.name, step.chosen))
		_, iface := Load(dir, "me")
		testutil.Equal(t, iface, step.want)
	}
}

const segment = "\xa7Address\xa810.0.0.9 \xa7Address\xad10.0.0.1:8300 \xa7Address\xadcut:"

func TestLoad_EachSource(t *testing.T) {
	for file, text := range map[string]string{
		"advertised":                 "berth-advertised 1\n10.0.0.1 eth0\n",
		"node-address":               "1 id 10.0.0.1:8301\n",
		"serf/local.snapshot":        serfSnapshot,
		"raft/wal/1.wal":             segment,
		"raft/snapshots/1/meta.json": `{"Configuration":{"Servers":[{"Address":"10.0.0.1:8300"}]}} sum`,
	} {
		dir := t.TempDir()
		testutil.NoError(t, disk.Replace(filepath.Join(dir, file), []byte(text), 0o644))
		if addrs, _ := Load(dir, "me"); fmt.Sprint(addrs) != "[10.0.0.1]" {
			t.Errorf("%s: got %v", file, addrs)
		}
	}
}

func FuzzAddressFields(f *testing.F) {
	f.Add(segment)
	f.Fuzz(func(t *testing.T, text string) {
		for _, value := range addressFields(strings.NewReader(text)) {
			if !strings.Contains(text, "Address"+string([]byte{0xa0 + byte(len(value))})+value) {
				t.Errorf("value %q", value)
			}
		}
	})
}
