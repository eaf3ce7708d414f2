package jointoken

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

var issuer = Issuer{
	Cluster:  "VH7FH5L5JFP3YHTZJPAKXUJBSX",
	Accessor: "5c76fb6a-273e-4e68-a030-ac568b7325b4",
	SecretID: "0b1f6c1e-7a52-4d0e-9c55-3d1f0a9e2b77",
}

func example(t testing.TB) Token {
	servers := []netip.AddrPort{
		netip.MustParseAddrPort("192.0.2.1:8300"), netip.MustParseAddrPort("[2001:db8::1]:9300"),
	}
	token, err := issuer.Token(servers, time.Unix(1_800_000_000, 0))
	testutil.NoError(t, err)
	return token
}

// Tokens in users' hands must keep working after an upgrade: both the text and the derived keys.
func TestParse_Version1(t *testing.T) {
	line, err := os.ReadFile("testdata/v1.txt")
	testutil.NoError(t, err)
	got, err := Parse(string(line))
	testutil.NoError(t, err)
	if want := example(t); !reflect.DeepEqual(got, want) || !strings.Contains(string(line), want.Encode()) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestParse_RefusesEveryTruncationAndTypo(t *testing.T) {
	text := example(t).Encode()
	for i := len(prefix) + 1; i < len(text)-1; i++ { // the last character has spare bits
		typo := []byte(text)
		if typo[i] = 'A'; text[i] == 'A' {
			typo[i] = 'B'
		}
		for _, wrong := range []string{text[:i], string(typo), text[:i] + "\n" + text[i:]} {
			if _, err := Parse(wrong); !errors.Is(err, ErrDamaged) {
				t.Fatalf("%q: %v", wrong, err)
			}
		}
	}
	if _, err := Parse(issuer.SecretID); !errors.Is(err, ErrNoToken) {
		t.Errorf("an ACL token: %v", err)
	}
}

func sealed(body []byte) string {
	body = binary.BigEndian.AppendUint32(body[:len(body):len(body)], crc32.ChecksumIEEE(body))
	return prefix + base64.RawURLEncoding.EncodeToString(body)
}

func TestParse_NewerVersion(t *testing.T) {
	if _, err := Parse(sealed([]byte{version + 1})); !errors.Is(err, format.ErrNewer) {
		t.Error(err)
	}
}

func TestToken_IsNotPrinted(t *testing.T) {
	token := example(t)
	got := fmt.Sprintf("%v, %+v, ", token, &token) + Redact("-yes="+token.Encode()[:40]+".")
	name := "join token " + issuer.Accessor
	if want := name + ", " + name + ", -yes=(join token)."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// handshake returns the errors of both ends.
func handshake(t *testing.T, client, server *tls.Config) (clientErr, serverErr error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err == nil {
			defer conn.Close()
			err = tls.Server(conn, server).Handshake()
		}
		served <- err
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	testutil.NoError(t, err)
	defer conn.Close()
	clientErr = tls.Client(conn, client).Handshake()
	return clientErr, <-served
}

func TestTLS_PinsBothEnds(t *testing.T) {
	must := func(c *tls.Config, err error) *tls.Config {
		testutil.NoError(t, err)
		return c
	}
	token := example(t)
	host, server := must(token.ClientTLS()), must(issuer.ServerTLS())
	host.Time = func() time.Time { return time.Unix(0, 0) } // a host without a clock
	testutil.NoError(t, errors.Join(handshake(t, host, server)))

	other := issuer
	other.Cluster = "restored from the same snapshot"
	for name, impostor := range map[string]*tls.Config{
		"another cluster": must(other.ServerTLS()), "a holder of the token": must(token.ClientTLS()),
	} {
		if err, _ := handshake(t, host, impostor); !errors.Is(err, ErrWrongPeer) {
			t.Errorf("%s as the server: %v", name, err)
		}
	}
	token.Secret[0]++
	if _, err := handshake(t, must(token.ClientTLS()), server); !errors.Is(err, ErrWrongPeer) {
		t.Errorf("a host with the wrong secret: %v", err)
	}
}

func FuzzParse(f *testing.F) {
	valid, _ := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(example(f).Encode(), prefix))
	f.Add(valid[:len(valid)-crc32.Size])
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = Parse(string(body))
		token, err := Parse(sealed(body))
		if err != nil {
			return
		}
		if again, err := Parse(token.Encode()); err != nil || !reflect.DeepEqual(again, token) {
			t.Errorf("%#v became %#v: %v", token, again, err)
		}
	})
}
