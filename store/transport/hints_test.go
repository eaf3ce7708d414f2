package transport

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestHints_BlameNoSettingForABrokenConnection(t *testing.T) {
	for err, blames := range map[error]bool{
		&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}:    false,
		&net.OpError{Op: "read", Err: syscall.ECONNRESET}:        false,
		&net.OpError{Op: "write", Err: syscall.EPIPE}:            false,
		context.DeadlineExceeded:                                 false,
		context.Canceled:                                         false,
		io.EOF:                                                   false,
		io.ErrUnexpectedEOF:                                      false,
		&net.OpError{Op: "remote error", Err: io.ErrNoProgress}:  true,
		&tls.CertificateVerificationError{Err: io.ErrNoProgress}: true,
	} {
		var log strings.Builder
		h := hints{log: slog.New(slog.NewTextHandler(&log, nil))}
		h.server(hostAddr("10.0.0.1:1"), false, err)
		_ = h.client("10.0.0.2:1", false, err)
		if got := strings.Count(log.String(), "level=WARN"); got != map[bool]int{true: 2}[blames] {
			t.Errorf("%v: %d warnings:\n%s", err, got, &log)
		}
	}
}

// silent is a peer from which nothing comes after its first message.
type silent struct {
	net.Conn
	sent bool
}

func (c *silent) Write(b []byte) (int, error) {
	c.sent = true
	return len(b), nil
}

func (c *silent) Read(b []byte) (int, error) {
	if c.sent {
		return 0, &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}
	}
	return c.Conn.Read(b)
}

func TestGiveWay_OnlyARefusedGuestIsLoggedAsRefused(t *testing.T) {
	own, err := NewKeyTLS(func() [][]byte { return [][]byte{make([]byte, 32)} })
	testutil.NoError(t, err)
	for _, refusal := range []error{nil, errForeign} {
		var log strings.Builder
		tr := &Transport{cfg: Config{TLS: own}}
		tr.hints.log = slog.New(slog.NewTextHandler(&log, nil))
		tr.guests.TLS = func(string) (*tls.Config, error) { return own.Server(), refusal }
		near, far := net.Pipe()
		go func() { _ = tls.Client(far, own.Client()).Handshake() }()
		var first [1]byte
		_, err := near.Read(first[:])
		testutil.NoError(t, err)
		_, _, err = tr.secure(&silent{Conn: near}, first[0])
		testutil.NoError(t, near.Close())
		testutil.Equal(t, err != nil, true)
		testutil.Equal(t, strings.Contains(log.String(), "revoked or expired"), refusal != nil)
	}
}
