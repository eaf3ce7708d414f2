package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

// shortSettle is for tests in which names do not resolve in the end.
const shortSettle = 300 * time.Millisecond

func TestInstall_AndBack(t *testing.T) {
	b := hosttest.New(t)
	reloads := 0
	b.Reload = func(context.Context) error { reloads++; return nil }
	testutil.NoError(t, installYes(b, Options{Services: []string{"gone", "web"}}))
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), "# Written by `berth host install`. `berth host uninstall` puts the former file back.\n"+
		"nameserver 127.0.0.1\nnameserver 10.9.9.9\nsearch short.consul corp.example\noptions timeout:2 attempts:2 edns0\n")
	testutil.Equal(t, record.UpstreamsBelow(b.Root, "/etc/resolv.conf"), b.Path(hostdns.UpstreamsFile))
	testutil.Equal(t, record.UpstreamsBelow(b.Root, "/other"), "/other")
	hosttest.Contains(t, b.Read(hostdns.UpstreamsFile), "nameserver 10.9.9.9\n")
	hosttest.Contains(t, b.Said(), "getaddrinfo web: 10.0.0.2", "getaddrinfo example.com.: 192.0.2.1", "-options edns0 rotate")
	testutil.Equal(t, reloads, 1)

	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Said(), "installed already")

	b.DNS.Set(func(f *hosttest.FakeDNS) { f.Fail = dnsmessage.RCodeServerFailure }) // a dead agent
	b.Reload = func(context.Context) error { return errors.New("connection refused") }
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	b.Gone(hostdns.RecordFile)
	b.Gone(hostdns.UpstreamsFile)
	testutil.Equal(t, record.UpstreamsBelow(b.Root, "/etc/resolv.conf"), "/etc/resolv.conf")
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
}

// TestInstall_NothingTouched: after an error before the first change, the host is as before.
func TestInstall_NothingTouched(t *testing.T) {
	for _, x := range []struct {
		name  string
		o     Options
		setup func(b *hosttest.Bench)
		want  []string
	}{
		{"unknown mode", Options{Mode: "bogus"}, nil, []string{"unknown mode", "resolvconf-file"}},
		{"search", Options{Search: "middle"}, nil, []string{"first, last or none"}},
		{"domain", Options{Domain: "a b"}, nil, []string{"not a domain name"}},
		{"test name", Options{TestName: "web"}, nil, []string{"full domain name"}},
		{"link without resolved", Options{Link: true, Mode: hostdns.ResolvConf}, nil, []string{"--mode resolved"}},
		{"no root", Options{}, func(b *hosttest.Bench) { b.UID = func() int { return 1000 } }, []string{"needs root", "sudo"}},
		{"no agent", Options{}, func(b *hosttest.Bench) { b.Port = 9 }, []string{"no answer from berth at 127.0.0.1:9", "start the agent"}},
		{"no leader yet", Options{}, func(b *hosttest.Bench) {
			b.DNS.Set(func(f *hosttest.FakeDNS) { f.Fail = dnsmessage.RCodeServerFailure })
		}, []string{"not ready", "consul.service.consul: SERVFAIL"}},
		{"external name fails", Options{}, func(b *hosttest.Bench) { b.DNS.Set(func(f *hosttest.FakeDNS) { delete(f.Names, "example.com") }) }, []string{"external name example.com: no such name"}},
		{"no resolvectl", Options{Mode: hostdns.Resolved}, func(b *hosttest.Bench) { b.Programs.Missing = []string{"systemctl"} }, []string{"needs systemctl"}},
		{"broken daemon.json", Options{Mode: hostdns.Docker, Bridge: hosttest.TestBridge}, func(b *hosttest.Bench) { b.Write(hostdns.DaemonJSON, "{,}") }, []string{"daemon.json", "not valid JSON"}},
		{"no docker0", Options{Docker: true}, nil, []string{"no docker0", "--docker-address"}},
	} {
		t.Run(x.name, func(t *testing.T) {
			b := hosttest.New(t)
			b.Settle = shortSettle
			if x.setup != nil {
				x.setup(b)
			}
			hosttest.WantError(t, installYes(b, x.o), x.want...)
			testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
			b.Gone(hostdns.RecordFile)
			b.Gone(hostdns.UpstreamsFile)
			testutil.Equal(t, len(b.Programs.Ran), 0)
		})
	}
}

func TestInstall_NotAgreed(t *testing.T) {
	b := hosttest.New(t)
	asked := ""
	b.Ask = func(q string) bool { asked = q; return false }
	hosttest.WantError(t, Install(t.Context(), b.Host, Options{}), "nothing was changed")
	testutil.Equal(t, asked, "Apply?")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	testutil.NoError(t, Install(t.Context(), b.Host, Options{DryRun: true}))
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	b.Gone(hostdns.RecordFile)
}

// TestInstall_RolledBack: names do not resolve after the changes, or a change fails.
func TestInstall_RolledBack(t *testing.T) {
	for _, x := range []struct {
		name  string
		o     Options
		setup func(b *hosttest.Bench)
		want  string
		ran   []string
	}{
		{"names do not resolve", Options{}, func(b *hosttest.Bench) {
			works := b.Programs.Reply["getent ahosts"]
			b.Programs.Reply["getent ahosts"] = func(argv []string) (string, error) {
				if b.Read(hostdns.ResolvConfPath) == hosttest.Corporate {
					return works(argv)
				}
				return "", errors.New("exit status 2")
			}
		}, "does not resolve", nil},
		{"another domain has the short name", Options{Services: []string{"web"}}, func(b *hosttest.Bench) {
			works := b.Programs.Reply["getent ahosts"]
			b.Programs.Reply["getent ahosts"] = func(argv []string) (string, error) {
				if argv[2] == "web" {
					return "192.0.2.9 STREAM web.corp.example\n", nil
				}
				return works(argv)
			}
		}, "the host says 192.0.2.9, berth says 10.0.0.2", nil},
		{"a program fails", Options{Mode: hostdns.NetworkManager}, func(b *hosttest.Bench) {
			b.Programs.Reply["systemctl"] = func([]string) (string, error) { return "", errors.New("Failed to connect to bus") }
		}, "Failed to connect to bus", []string{"systemctl reload NetworkManager", "systemctl reload NetworkManager"}},
	} {
		t.Run(x.name, func(t *testing.T) {
			b := hosttest.New(t)
			b.Settle = shortSettle
			x.setup(b)
			err := installYes(b, x.o)
			hosttest.WantError(t, err, x.want, "everything is as before")
			testutil.Equal(t, errors.Is(err, hostdns.ErrRolledBack), true)
			testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
			b.Gone(hostdns.RecordFile)
			b.Gone(hostdns.UpstreamsFile)
			b.Gone("/etc/NetworkManager/conf.d/zz-berth.conf")
			testutil.Equal(t, b.Programs.Ran, x.ran)
		})
	}
}

func TestInstall_Confirm(t *testing.T) {
	b := hosttest.New(t)
	b.Now = nil
	err := installYes(b, Options{Confirm: 50 * time.Millisecond})
	hosttest.WantError(t, err, "not confirmed within 50ms", "as before")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	hosttest.WantError(t, Confirm(t.Context(), b.Host, false), "not installed")

	done := make(chan error, 1)
	other := otherTerminal(b)
	go func() { done <- installYes(b, Options{Confirm: 20 * time.Second}) }()
	testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error { return Confirm(t.Context(), other, false) })
	testutil.NoError(t, <-done)
	hosttest.Contains(t, b.Said(), "Confirmed.", "Installed")
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
}

// TestInstall_Interrupted: the terminal is closed while the installation waits for confirmation.
func TestInstall_Interrupted(t *testing.T) {
	b := hosttest.New(t)
	b.Now = nil
	ctx, cancel := context.WithCancelCause(t.Context())
	done := make(chan error, 1)
	go func() { done <- Install(ctx, b.Host, Options{Yes: true, Confirm: time.Minute}) }()
	testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error {
		r, err := record.Load(b.Host)
		if err == nil && r.Phase != record.PhaseWaiting {
			err = errors.New(r.Phase)
		}
		return err
	})
	cancel(errors.New("hangup"))
	hosttest.WantError(t, <-done, "hangup", "as before")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
}

// cancelAt ends a context when a text is printed.
type cancelAt struct {
	text   string
	cancel context.CancelCauseFunc
}

func (c cancelAt) Write(p []byte) (int, error) {
	if strings.Contains(string(p), c.text) {
		c.cancel(errors.New("interrupt signal received"))
	}
	return len(p), nil
}

// TestInstall_CtrlC: the error names the interruption, and not the lookup that it has cut short.
func TestInstall_CtrlC(t *testing.T) {
	for text, want := range map[string]string{
		"berth at ":                    "interrupted, and nothing was changed",
		"Test of this host's resolver": "interrupt signal received; rolled back, everything is as before",
	} {
		b := hosttest.New(t)
		ctx, cancel := context.WithCancelCause(t.Context())
		b.Details = io.MultiWriter(b.Out, cancelAt{text, cancel})
		testutil.Equal(t, fmt.Sprint(Install(ctx, b.Host, Options{Yes: true, Services: []string{"web"}})), want)
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
		if said := b.Said(); strings.Contains(said, "FAIL") {
			t.Errorf("after Ctrl-C at %q, a test counts as failed:\n%s", text, said)
		}
	}
}

// TestUninstall_AfterACrash: install died between two changes.
func TestUninstall_AfterACrash(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	r, err := record.Load(b.Host)
	testutil.NoError(t, err)
	r.Phase = record.PhaseApplying
	testutil.NoError(t, record.Save(b.Host, r))
	b.Write(hostdns.ResolvConfPath, hosttest.Corporate) // it had not come to that
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\n")
	testutil.NoError(t, record.Save(b.Host, r))
	b.Write(hostdns.ResolvConfPath, hosttest.Corporate)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	b.Gone(hostdns.RecordFile)
}

// TestUninstall_Changed: files that others have changed stay, and the difference is shown.
func TestUninstall_Changed(t *testing.T) {
	foreign := "# Generated by NetworkManager\nnameserver 10.8.8.8\n"
	for _, x := range []struct {
		name   string
		change func(b *hosttest.Bench)
		err    string
		says   string
		after  string
		forced string
	}{
		{"edited, still berth", func(b *hosttest.Bench) { b.Write(hostdns.ResolvConfPath, "nameserver 127.0.0.1\n") }, "", "+nameserver 10.9.9.9", "nameserver 10.9.9.9\n", ""},
		{"a link to berth", func(b *hosttest.Bench) {
			b.Write("/run/x", "nameserver 127.0.0.1\n")
			b.Link(hostdns.ResolvConfPath, "/run/x")
		}, "not restored: /etc/resolv.conf", "-> /run/x", "", hosttest.Corporate},
		{"replaced", func(b *hosttest.Bench) { b.Write(hostdns.ResolvConfPath, foreign) }, "", "+nameserver 10.8.8.8", foreign, ""},
		{"a link now", func(b *hosttest.Bench) { b.Write("/run/x", foreign); b.Link(hostdns.ResolvConfPath, "/run/x") }, "", "-> /run/x", "", ""},
		{"gone", func(b *hosttest.Bench) { b.Remove(hostdns.ResolvConfPath) }, "", "restored", hosttest.Corporate, ""},
	} {
		t.Run(x.name, func(t *testing.T) {
			b := hosttest.New(t)
			testutil.NoError(t, installYes(b, Options{}))
			x.change(b)
			b.Said()
			testutil.NoError(t, Uninstall(t.Context(), b.Host, true, false))
			err := Uninstall(t.Context(), b.Host, false, false)
			hosttest.Contains(t, b.Said(), x.says)
			if x.after != "" {
				testutil.Equal(t, b.Read(hostdns.ResolvConfPath), x.after)
			}
			if x.err == "" {
				testutil.NoError(t, err)
				b.Gone(hostdns.RecordFile)
				return
			}
			hosttest.WantError(t, err, x.err, "--force")
			testutil.NoError(t, Uninstall(t.Context(), b.Host, false, true))
			testutil.Equal(t, b.Read(hostdns.ResolvConfPath), x.forced)
		})
	}
}

func TestUninstall_Symlink(t *testing.T) {
	b := hosttest.New(t)
	b.Write("/run/real", hosttest.Corporate)
	b.Link(hostdns.ResolvConfPath, "../run/real")
	testutil.NoError(t, installYes(b, Options{Mode: hostdns.ResolvConfFile}))
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\nnameserver 10.9.9.9\nsearch short.consul corp.example\n")
	testutil.Equal(t, b.Read("/run/real"), hosttest.Corporate)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	target, err := os.Readlink(b.Path(hostdns.ResolvConfPath))
	testutil.NoError(t, err)
	testutil.Equal(t, target, "../run/real")
}

func TestRecord_OfAnotherBerth(t *testing.T) {
	b := hosttest.New(t)
	b.Write(hostdns.RecordFile, `{"format_version": 2}`)
	hosttest.WantError(t, installYes(b, Options{}), "format 2", "written by a newer version of berth")
	b.Write(hostdns.RecordFile, `{`)
	hosttest.WantError(t, Uninstall(t.Context(), b.Host, false, false), "changes[].before.data")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
}

// installYes installs with --yes.
func installYes(b *hosttest.Bench, o Options) error {
	b.T.Helper()
	o.Yes = true
	return Install(b.T.Context(), b.Host, o)
}
