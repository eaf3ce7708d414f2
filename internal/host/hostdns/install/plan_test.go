package install

import (
	"context"
	"errors"
	"flag"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/probe"
	"berth/internal/testkit/testutil"
)

var update = flag.Bool("update", false, "write the golden files again")

// TestPlan compares the plan of each mode with a golden file.
func TestPlan(t *testing.T) {
	for _, x := range []struct {
		golden, host string
		o            Options
	}{
		{"file", "plain", Options{}},
		{"file-absent", "absent", Options{}},
		{"file-dhclient", "dhclient", Options{}},
		{"file-alone-last", "plain", Options{Alone: true, Search: hostdns.Last}},
		{"file-none", "plain", Options{Search: hostdns.None, Domain: "Berth.Example."}},
		{"file-over-resolved", "resolved", Options{Mode: hostdns.ResolvConfFile}},
		{"resolved", "resolved", Options{}},
		{"resolved-port", "resolved", Options{Mode: hostdns.Resolved, Search: hostdns.None, Address: netip.MustParseAddrPort("127.0.0.1:8600")}},
		{"resolved-global", "resolved-global", Options{}},
		{"resolved-link", "resolved", Options{Link: true}},
		{"networkmanager", "networkmanager", Options{}},
		{"resolvconf", "resolvconf", Options{Search: hostdns.Last}},
		{"openresolv", "openresolv", Options{}},
		{"openresolv-last", "openresolv", Options{Search: hostdns.Last, Alone: true}},
		{"docker", "plain", Options{Mode: hostdns.Docker, Bridge: hosttest.TestBridge}},
		{"file-docker", "plain", Options{Bridge: hosttest.TestBridge}},
	} {
		t.Run(x.golden, func(t *testing.T) {
			b := hosttest.New(t)
			hosttest.Hosts[x.host](b)
			now, err := probe.Look(b.Host)
			testutil.NoError(t, err)
			f := &facts{Facts: *now}
			o := x.o
			o.DryRun = true // which shows all
			port := uint16(53)
			testutil.NoError(t, o.Fill(port))
			if o.Mode == hostdns.Auto {
				o.Mode = f.Owner
			}
			o.choose(b.Host, f)
			testutil.NoError(t, o.checkPort(port))
			p, err := newPlan(b.Host, o, f)
			testutil.NoError(t, err)
			p.show()
			golden(t, x.golden, b.Said())
		})
	}
}

// TestPrint: snippets for other resolvers in front of berth.
func TestPrint(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, Install(context.Background(), b.Host, Options{Mode: hostdns.Print, Address: netip.MustParseAddrPort("127.0.0.1:8600")}))
	golden(t, "print", b.Said())
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", "plan", name+".txt")
	if *update {
		testutil.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		testutil.NoError(t, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	testutil.NoError(t, err)
	if got != string(want) {
		t.Errorf("%s differs; -update writes it again\n%s", file, strings.Join(hostfile.DiffLines(strings.Split(string(want), "\n"), strings.Split(got, "\n")), "\n"))
	}
}

// TestResolvconf_HookFails: the hook of another package fails, but names resolve.
func TestResolvconf_HookFails(t *testing.T) {
	b := hosttest.New(t)
	hosttest.Hosts["resolvconf"](b)
	fails := errors.New("update.d/unbound exited with return code 1")
	b.Programs.Reply["resolvconf -a"] = func([]string) (string, error) {
		b.Write("/run/resolvconf/resolv.conf", "nameserver 127.0.0.1\nsearch short.consul\n")
		return "", fails
	}
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Said(), "[warn] update.d/unbound", "Installed, mode resolvconf")
	b.Programs.Reply["resolvconf -a"] = func([]string) (string, error) { return "", fails }
	b.Programs.Reply["resolvconf -d"] = func([]string) (string, error) {
		b.Write("/run/resolvconf/resolv.conf", "nameserver 10.9.9.9\n")
		return "", fails
	}
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	b.Settle = shortSettle
	hosttest.WantError(t, installYes(b, Options{}), "as before") // the record had no effect
}

// TestModes_AndBack: uninstall removes the files of a mode and runs the opposite programs.
func TestModes_AndBack(t *testing.T) {
	for _, x := range []struct {
		host, file string
		ran        []string
		o          Options
	}{
		{"dhclient", "/etc/dhcp/dhclient-enter-hooks.d/zz-berth", nil, Options{}},
		{"networkmanager", "/etc/NetworkManager/conf.d/zz-berth.conf",
			[]string{"systemctl reload NetworkManager", "systemctl reload NetworkManager"}, Options{}},
	} {
		b := hosttest.New(t)
		hosttest.Hosts[x.host](b)
		before := b.Read(hostdns.ResolvConfPath)
		testutil.NoError(t, installYes(b, x.o))
		b.Read(x.file)
		data, err := os.ReadFile(b.Follow(hostdns.UpstreamsFile))
		testutil.NoError(t, err)
		hosttest.Contains(t, string(data), "nameserver 10.9.9.9")
		testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
		b.Gone(x.file)
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), before)
		testutil.Equal(t, b.Programs.Ran, x.ran)
	}
}
