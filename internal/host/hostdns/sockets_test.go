package hostdns

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"berth/internal/host/sockets"
	"berth/internal/testkit/testutil"
)

// procNet makes a file of /proc/net. Each line has address, state and inode of a socket.
func procNet(lines ...string) string {
	text := "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"
	for i, l := range lines {
		f := strings.Fields(l)
		text += fmt.Sprintf("%4d: %s 00000000:0000 %s 00000000:00000000 00:00000000 00000000   101        0 %s 2 0000000000000000 0\n", i, f[0], f[1], f[2])
	}
	return text
}

func (b *bench) process(pid int, name string, inodes ...int) {
	dir := fmt.Sprintf("/proc/%d", pid)
	b.write(dir+"/comm", name+"\n")
	b.link(dir+"/exe", "/usr/sbin/"+name)
	for i, n := range inodes {
		b.link(fmt.Sprintf("%s/fd/%d", dir, i+3), fmt.Sprintf("socket:[%d]", n))
	}
}

// onPort53 is a host where berth, resolved and an invisible process listen.
func (b *bench) onPort53() {
	b.Port = 53
	b.write("/proc/net/udp", procNet("0100007F:0035 07 11", "0100007F:0035 07 12", "3500007F:0035 07 13", "0100007F:0035 01 14", "0100007F:1F40 07 15"))
	b.write("/proc/net/tcp", procNet("0100007F:0035 0A 16", "3500007F:0035 0A 17", "0100007F:0035 01 18"))
	b.write("/proc/net/udp6", procNet("00000000000000000000000001000000:0035 07 19"))
	b.process(42, "berth", 11, 12, 14, 15, 16, 18)
	b.process(43, "systemd-resolve", 13, 17)
}

func TestSockets(t *testing.T) {
	b := newBench(t)
	b.onPort53()
	var got []string
	for _, s := range sockets.Listening(b.Root, 53) {
		got = append(got, fmt.Sprintf("%s %s %s", s.Network, s.Addr, ownersOf(s)))
	}
	testutil.Equal(t, got, []string{
		"udp 127.0.0.1:53 berth (pid 42)",
		"udp 127.0.0.53:53 systemd-resolve (pid 43)",
		"udp [::1]:53 a process that is not visible from here (another container or user)",
		"tcp 127.0.0.1:53 berth (pid 42)",
		"tcp 127.0.0.53:53 systemd-resolve (pid 43)",
	})
}

// TestInstall_PortHeld: the error names the process on the port, and the remedy.
func TestInstall_PortHeld(t *testing.T) {
	for _, local := range []string{"0100007F", "00000000"} {
		b := newBench(t)
		b.Port = 53
		b.write("/proc/net/udp", procNet(local+":0035 07 11"))
		b.process(77, "dnsmasq", 11)
		b.write("/proc/77/cgroup", "0::/system.slice/dnsmasq.service\n")
		wantError(t, b.install(Options{}), "127.0.0.1:53 is held by dnsmasq (pid 77)", "--address", "8600", "systemctl disable --now dnsmasq")
		testutil.Equal(t, b.read(resolvConf), corporate)
	}
}

func TestAnswers(t *testing.T) {
	for _, x := range []struct {
		listen, ask string
		want        bool
	}{
		{"0.0.0.0:53", "127.0.0.1:53", true}, {"[::]:53", "127.0.0.1:53", true}, {"[::]:53", "[::1]:53", true},
		{"0.0.0.0:53", "[::1]:53", false}, {"127.0.0.53:53", "127.0.0.1:53", false}, {"127.0.0.1:5353", "127.0.0.1:53", false},
	} {
		s := sockets.Socket{Addr: netip.MustParseAddrPort(x.listen)}
		if got := answers(s, netip.MustParseAddrPort(x.ask)); got != x.want {
			t.Errorf("%s covers %s: %v", x.listen, x.ask, got)
		}
	}
}

func TestStatus(t *testing.T) {
	b := newBench(t)
	b.onPort53()
	b.write(resolvConf, "nameserver 127.0.0.1\nnameserver 10.9.9.9\nsearch short.consul corp.example\noptions rotate\n")
	testutil.NoError(t, errorOf(b.Status(t.Context(), "")))
	contains(t, b.said(), "Installed: no", "udp 127.0.0.1:53          berth (pid 42)",
		"  10.9.9.9\n  127.0.0.1 left out: it is berth",
		"glibc:  asks for web.short.consul, then web.corp.example, then web, at one of 127.0.0.1, 10.9.9.9 in turn (rotate)",
		"musl:   asks for web.short.consul, then web.corp.example, then web, at all 2 servers at once: the first answer wins",
		"default bridge: at 10.9.9.9, which is not berth")
	b.write(resolvConf, "nameserver 127.0.0.1\noptions ndots:0\nsearch a\n")
	b.write(daemonJSON, `{"dns":["172.17.0.1"]}`)
	testutil.NoError(t, errorOf(b.Status(t.Context(), "db")))
	contains(t, b.said(), "glibc:  asks for db, then db.a, at 127.0.0.1", "musl:   asks for db, at 127.0.0.1",
		"none: names outside the catalog get SERVFAIL", "a container called db, then db alone, at 172.17.0.1")
	hostResolved(b)
	b.write(daemonJSON, `{}`)
	testutil.NoError(t, errorOf(b.Status(t.Context(), "")))
	contains(t, b.said(), "default bridge: at 10.9.9.9, which is not berth")
	testutil.Equal(t, errors.Is(errorOf(b.Status(t.Context(), "a b")), ErrUsage), true)
}

// TestDoctor: each fault is named with its remedy.
func TestDoctor(t *testing.T) {
	for _, x := range []struct {
		name  string
		setup func(b *bench)
		says  []string
	}{
		{"healthy", func(b *bench) { testutil.NoError(b.t, b.install(Options{})) },
			[]string{"[ok  ] installed in mode resolvconf-file", "asks berth, and 10.9.9.9 while no agent runs", "upstreams from /var/lib/berth/host-upstreams.conf: 10.9.9.9"}},
		{"not installed", func(*bench) {}, []string{"[warn] berth is not installed", "fix: berth host install"}},
		{"no berth for containers", func(b *bench) {
			b.Addrs = func() []Address { return []Address{{"docker0", netip.MustParseAddr("127.0.0.2")}} }
		}, []string{"[FAIL] berth host install would refuse: no answer from berth at 127.0.0.2:",
			"--no-docker leaves containers as they are"}},
		{"no way out", func(b *bench) { // an installation accepts a host without names from outside, and so does the doctor
			b.dns.set(func(f *fakeDNS) { delete(f.names, "example.com") })
			b.write(resolvConf, "nameserver 127.0.0.1\nnameserver 10.9.9.9\nsearch short.consul\n")
			testutil.NoError(b.t, b.install(Options{}))
		}, []string{"[ok  ] installed", "[warn] berth at 127.0.0.1"}},
		{"hijacked", func(b *bench) {
			testutil.NoError(b.t, b.install(Options{}))
			b.write(resolvConf, "# Generated by NetworkManager\nnameserver 10.9.9.9\n")
		}, []string{"[FAIL] /etc/resolv.conf was changed since: its first comment names NetworkManager", "--mode networkmanager", "does not name berth"}},
		{"berth second", func(b *bench) { b.write(resolvConf, "nameserver 10.9.9.9\nnameserver 127.0.0.1\noptions rotate\n") },
			[]string{"[FAIL] glibc asks 10.9.9.9 before berth", "[FAIL] option rotate", "search has no short.consul"}},
		{"musl", func(b *bench) {
			b.write("/lib/ld-musl-x86_64.so.1", "")
			testutil.NoError(b.t, b.install(Options{}))
		}, []string{"asks only berth"}},
		{"musl with a fallback", func(b *bench) {
			b.write("/lib/ld-musl-x86_64.so.1", "")
			testutil.NoError(b.t, b.install(Options{Fallback: true}))
		}, []string{"[warn] musl asks all 2 servers at once"}},
		{"no dns in nsswitch", func(b *bench) { b.write("/etc/nsswitch.conf", "passwd: files\nhosts: files\n") }, []string{"[FAIL] hosts: in /etc/nsswitch.conf has no dns"}},
		{"nss-resolve", func(b *bench) {
			testutil.NoError(b.t, b.install(Options{}))
			b.write("/etc/nsswitch.conf", "hosts: files resolve [!UNAVAIL=return] dns\n")
		}, []string{"[FAIL] /etc/nsswitch.conf asks systemd-resolved before", "--mode resolved"}},
		{"agent dead", func(b *bench) { b.Port = 9 }, []string{"[FAIL] no answer from berth at 127.0.0.1:9", "fix: start the agent"}},
		{"crashed", func(b *bench) {
			testutil.NoError(b.t, b.install(Options{}))
			r, _ := b.loadRecord()
			r.Phase = phaseApplying
			testutil.NoError(b.t, b.save(r))
		}, []string{"[FAIL] an installation of mode resolvconf-file did not finish", "fix: berth host install; or berth host uninstall"}},
		{"containers", func(b *bench) { b.write(daemonJSON, `{"dns":["127.0.0.1","8.8.8.8"],"dns-opts":["ndots:1"]}`) },
			[]string{"[warn] containers ask 127.0.0.1, 8.8.8.8", "dns-opts ndots:1"}},
	} {
		t.Run(x.name, func(t *testing.T) {
			b := newBench(t)
			x.setup(b)
			b.said()
			err := errorOf(b.Doctor(t.Context(), Options{}))
			text := b.said()
			contains(t, text, x.says...)
			if x.name == "no way out" && err != nil {
				t.Errorf("installed, and the doctor says %v:\n%s", err, text)
			}
			if bad := strings.Contains(text, "[FAIL]"); bad != (err != nil) {
				t.Errorf("error %v with\n%s", err, text)
			}
		})
	}
}

func errorOf[T any](_ T, err error) error { return err }
