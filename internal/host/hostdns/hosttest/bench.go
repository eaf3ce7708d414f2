// Package hosttest makes hosts in temporary directories, with a fake agent and fake programs.
package hosttest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/resolvconf"
	"berth/internal/testkit/testutil"
)

// FakeDNS answers names like berth, NXDOMAIN for all others, or fail for all names.
type FakeDNS struct {
	Addr netip.AddrPort

	mu    sync.Mutex // guards names and fail
	Names map[string]string
	Fail  dnsmessage.RCode

	Unknown dnsmessage.RCode // replaces NXDOMAIN; also guarded by mu
}

func newFakeDNS(t *testing.T, names map[string]string) *FakeDNS {
	t.Helper()
	addr := netip.MustParseAddrPort(fmt.Sprintf("127.0.0.1:%d", testutil.FreePort(t)))
	f := &FakeDNS{Addr: addr, Names: names}
	u, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
	testutil.NoError(t, err)
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(addr))
	testutil.NoError(t, err)
	var done sync.WaitGroup
	done.Go(func() { f.serveUDP(u) })
	done.Go(func() { f.serveTCP(l) })
	t.Cleanup(func() { _, _ = u.Close(), l.Close(); done.Wait() })
	return f
}

// Set changes what it answers.
func (f *FakeDNS) Set(change func(f *FakeDNS)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f)
}

func (f *FakeDNS) serveUDP(u *net.UDPConn) {
	buf := make([]byte, 4096)
	for {
		n, from, err := u.ReadFromUDP(buf)
		if err != nil {
			return
		}
		_, _ = u.WriteToUDP(f.respond(buf[:n]), from)
	}
}

func (f *FakeDNS) serveTCP(l *net.TCPListener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		var size [2]byte
		if _, err := io.ReadFull(c, size[:]); err == nil {
			q := make([]byte, binary.BigEndian.Uint16(size[:]))
			if _, err := io.ReadFull(c, q); err == nil {
				r := f.respond(q)
				_, _ = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(r))), r...))
			}
		}
		_ = c.Close()
	}
}

func (f *FakeDNS) respond(packet []byte) []byte {
	var m dnsmessage.Message
	if m.Unpack(packet) != nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	m.Response, m.RCode = true, f.Fail
	ip, ok := f.Names[strings.TrimSuffix(m.Questions[0].Name.String(), ".")]
	switch {
	case f.Fail != 0:
	case ok:
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: netip.MustParseAddr(ip).As4()},
		}}
	default:
		m.RCode = cmp.Or(f.Unknown, dnsmessage.RCodeNameError)
	}
	out, _ := m.Pack()
	return out
}

// FakeRunner records command lines. reply has answers by the beginning of the command line.
type FakeRunner struct {
	Missing []string

	mu    sync.Mutex // guards what follows
	Ran   []string
	Reply map[string]func(argv []string) (string, error)
}

func (r *FakeRunner) Has(name string) bool { return !slices.Contains(r.Missing, name) }

func (r *FakeRunner) Run(_ context.Context, stdin string, argv ...string) (string, error) {
	line := strings.Join(argv, " ")
	r.mu.Lock()
	defer r.mu.Unlock()
	if stdin != "" {
		line += " <<< " + strings.ReplaceAll(stdin, "\n", "|")
	}
	if argv[0] != "getent" {
		r.Ran = append(r.Ran, line)
	}
	for start, f := range r.Reply {
		if strings.HasPrefix(line, start) {
			return f(argv)
		}
	}
	return "", nil
}

// Bench is a host in a temporary folder.
type Bench struct {
	*hostdns.Host
	T        *testing.T
	DNS      *FakeDNS
	Programs *FakeRunner
	Output   *bytes.Buffer
}

// Corporate is the resolv.conf of the benches.
const Corporate = "# corporate\nsearch corp.example\nnameserver 10.9.9.9\noptions edns0 rotate\n"

func New(t *testing.T) *Bench {
	t.Helper()
	b := &Bench{T: t, Output: new(bytes.Buffer)}
	b.DNS = newFakeDNS(t, map[string]string{
		"consul.service.consul": "10.0.0.1", "web.service.consul": "10.0.0.2", "web": "10.0.0.2", "example.com": "192.0.2.1",
		"consul.short.consul": "10.0.0.1", "web.short.consul": "10.0.0.2",
	})
	b.Programs = &FakeRunner{Missing: []string{"dockerd", "docker"}, Reply: map[string]func([]string) (string, error){}}
	b.Programs.Reply["getent ahosts"] = b.getent
	b.Host = &hostdns.Host{
		Root: t.TempDir(), Run: b.Programs, Out: b.Output, Port: b.DNS.Addr.Port(), UID: func() int { return 0 },
		Addrs: func() []hostdns.Address {
			return []hostdns.Address{{Interface: "lo", Addr: netip.MustParseAddr("127.0.0.1")}}
		},
		Settle: 5 * time.Second,
		Now:    func() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) },
	}
	b.Write(hostdns.ResolvConfPath, Corporate)
	return b
}

// getent resolves names like libc, by the search list and the first server in resolv.conf. A server other than the fake one
// has only example.com.
func (b *Bench) getent(argv []string) (string, error) {
	data, _ := os.ReadFile(b.Follow(hostdns.ResolvConfPath))
	s := resolvconf.Parse(data)
	name := argv[2]
	names := []string{strings.TrimSuffix(name, ".")}
	if !strings.Contains(name, ".") {
		names = nil
		for _, d := range s.Search {
			names = append(names, name+"."+d)
		}
		names = append(names, name)
	}
	if len(s.Servers) == 0 {
		return "", errors.New("exit status 2")
	}
	for _, n := range names {
		if s.Servers[0] == b.DNS.Addr.Addr() {
			ip := ""
			b.DNS.Set(func(f *FakeDNS) {
				if f.Fail == 0 {
					ip = f.Names[n]
				}
			})
			if ip != "" {
				return ip + " STREAM " + n + "\n", nil
			}
		} else if n == "example.com" {
			return "192.0.2.1 STREAM example.com\n192.0.2.1 DGRAM\n", nil
		}
	}
	return "", errors.New("exit status 2")
}

func (b *Bench) Write(name, text string) {
	b.T.Helper()
	testutil.NoError(b.T, os.MkdirAll(filepath.Dir(b.Path(name)), 0o755))
	testutil.NoError(b.T, os.WriteFile(b.Path(name), []byte(text), 0o644))
}

func (b *Bench) Link(name, target string) {
	b.T.Helper()
	testutil.NoError(b.T, os.MkdirAll(filepath.Dir(b.Path(name)), 0o755))
	_ = os.Remove(b.Path(name))
	testutil.NoError(b.T, os.Symlink(target, b.Path(name)))
}

func (b *Bench) Read(name string) string {
	b.T.Helper()
	data, err := os.ReadFile(b.Path(name))
	testutil.NoError(b.T, err)
	return string(data)
}

func (b *Bench) Gone(name string) {
	b.T.Helper()
	if _, err := os.Lstat(b.Path(name)); err == nil {
		b.T.Fatalf("%s is there", name)
	}
}

// Said returns the output since the last call.
func (b *Bench) Said() string {
	text := b.Output.String()
	b.Output.Reset()
	return text
}

func Contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Fatalf("%q is missing in:\n%s", p, text)
		}
	}
}

func WantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Fatal("no error")
	}
	Contains(t, err.Error(), parts...)
}

// The files in testdata are what each release's Install wrote on a bench, as root.
func InstalledBy(t *testing.T, commit string) *Bench {
	b := New(t)
	for _, file := range []string{hostdns.RecordFile, hostdns.ResolvConfPath} {
		b.CopyFixture(filepath.Join("..", "testdata", commit, filepath.Base(file)), file)
	}
	return b
}

// CopyFixture replaces root, as the recorded owner of files, by the user who runs the test.
func (b *Bench) CopyFixture(fixture, name string) {
	owner := strings.NewReplacer(
		`"uid": 0`, fmt.Sprint(`"uid": `, os.Getuid()),
		`"gid": 0`, fmt.Sprint(`"gid": `, os.Getgid()))
	data, err := os.ReadFile(fixture)
	testutil.NoError(b.T, err)
	b.Write(name, owner.Replace(string(data)))
}

func ErrorOf[T any](_ T, err error) error { return err }

func (b *Bench) Remove(names ...string) {
	for _, name := range names {
		testutil.NoError(b.T, os.RemoveAll(b.Path(name)))
	}
}

var DataDir = filepath.Dir(hostdns.RecordFile)
