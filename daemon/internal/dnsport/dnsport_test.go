package dnsport

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/datadir"
	"berth/internal/host/sockets"
	"berth/internal/testkit/testutil"
)

const lo, docker0, lan = "127.0.0.1:53 [::1]:53 ", "172.17.0.1:53 ", "10.0.0.1:53 "

// guard sees the sockets others, each "ADDRESS" or "ADDRESS=PROGRAM".
func guard(t *testing.T, dir, others, granted string) *Guard {
	g := New(Config{
		Log: testutil.Logger(t), Dir: dir,
		OnBridge: func(ip netip.Addr) bool { return ip.String() == "172.17.0.1" },
		Granted:  func(ip netip.Addr) bool { return ip.String() == granted },
	})
	g.listening = func() (list []sockets.Socket) {
		for other := range strings.FieldsSeq(others) {
			ip, name, visible := strings.Cut(other, "=")
			s := sockets.Socket{Addr: netip.AddrPortFrom(netip.MustParseAddr(ip), port)}
			if visible {
				s.Owners = []sockets.Process{{Name: name}}
			}
			list = append(list, s)
		}
		return list
	}
	return g
}

func permits(t *testing.T, g *Guard, want string) {
	t.Helper()
	testutil.Equal(t, g.Filter(strings.Fields(lo+docker0+lan), nil), strings.Fields(want))
}

func TestGuard_LeavesWhatWasHeld(t *testing.T) {
	for name, c := range map[string]struct{ others, granted, want string }{
		"resolved and libvirt": {"127.0.0.53 192.168.122.1", "", lo + docker0 + lan},
		"wildcard":             {"0.0.0.0", "", ""},
		"local resolver":       {"127.0.0.1=unbound 192.168.122.1=dnsmasq", "", docker0 + lan},
		"the same, not root":   {"127.0.0.1 192.168.122.1", "", docker0 + lan},
		"each interface":       {"127.0.0.1=dnsmasq 10.9.0.1=dnsmasq", "", ""},
		"each one, not root":   {"127.0.0.1 10.0.0.1", "", ""},
		"installed":            {"::", "127.0.0.1", lo + docker0 + lan},
		"installed for Docker": {"::", "172.17.0.1", docker0},
		"installed beside":     {"10.0.0.1=docker-proxy", "127.0.0.1", lo + docker0},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			permits(t, guard(t, dir, c.others, c.granted), c.want)
			permits(t, guard(t, dir, "", c.granted), c.want) // after a reboot
		})
	}
}

func TestGuard_RecordIsWrittenAgain(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	testutil.NoError(t, os.WriteFile(dir, nil, 0o644)) // in the way of the directory
	g := guard(t, dir, "0.0.0.0", "")
	permits(t, g, "")
	testutil.Equal(t, g.refresh(), false) // unsaved is not deleted
	testutil.NoError(t, os.Remove(dir))
	g.refresh()
	testutil.NoError(t, os.Remove(g.file.Path)) // while the program still runs
	testutil.Equal(t, g.refresh(), true)
	permits(t, g, "")
	permits(t, guard(t, dir, "", ""), "")
}

func TestRun_FollowsARecordThatIsMadeLaterOrWasThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		first := guard(t, dir, "0.0.0.0", "")
		testutil.Start(t, first.Run)
		time.Sleep(time.Hour)
		permits(t, first, "")
		restarted := guard(t, dir, "", "")
		testutil.Start(t, restarted.Run)
		permits(t, restarted, "")

		testutil.NoError(t, os.Remove(first.file.Path))
		time.Sleep(2 * poll)
		testutil.Equal(t, []int{len(first.Changed()), len(restarted.Changed())}, []int{1, 1})
	})
}

const formatOne = "berth-port-53 1\nadvertised another program\nloopback dnsmasq\n"

func loadText(t *testing.T, text string) holders {
	file := datadir.PortHolders.In(t.TempDir())
	testutil.NoError(t, os.WriteFile(file.Path, []byte(text), 0o644))
	return load(file)
}

func TestParse_Formats(t *testing.T) {
	testutil.Equal(t, loadText(t, formatOne), holders{advertised: unknownProgram, loopback: "dnsmasq"})
	for _, text := range []string{"", "berth-port-53 2\n", formatOne[:20]} {
		testutil.Equal(t, loadText(t, text), holders{everywhere: unknownProgram})
	}
}

func FuzzParse(f *testing.F) {
	f.Add(formatOne)
	f.Fuzz(func(t *testing.T, text string) {
		testutil.Equal(t, loadText(t, datadir.PortHolders.Header()+loadText(t, text).text()), loadText(t, text))
	})
}
