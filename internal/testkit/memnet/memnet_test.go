package memnet_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
)

var a, b = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")

const port = "127.0.0.2:80"

// connected runs f with both ends of a connection from a to b.
func connected(t *testing.T, f func(t *testing.T, n *memnet.Net, atA, atB net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New(rand.New(rand.NewPCG(1, 1)))
		l, err := n.Process(b).Listen(t.Context(), "tcp", port)
		testutil.NoError(t, err)
		atA, err := n.Process(a).DialContext(t.Context(), "tcp", port)
		testutil.NoError(t, err)
		atB, err := l.Accept()
		testutil.NoError(t, err)
		f(t, n, atA, atB)
	})
}

func write(t *testing.T, c net.Conn, data ...byte) {
	t.Helper()
	_, err := c.Write(data)
	testutil.NoError(t, err)
}

// reads checks the outcome of reading one byte, and its time.
func reads(t *testing.T, c net.Conn, want error, after time.Duration) {
	t.Helper()
	began := time.Now()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, want) || time.Since(began) != after {
		t.Fatalf("read ends with %v after %v, want %v after %v", err, time.Since(began), want, after)
	}
}

func dialFails(t *testing.T, from *memnet.Process, want error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := from.DialContext(ctx, "tcp", port); !errors.Is(err, want) {
		t.Fatalf("dial ends with %v, want %v", err, want)
	}
}

func TestStream_KeepsOrderThroughLossAndJitter(t *testing.T) {
	connected(t, func(t *testing.T, n *memnet.Net, atA, atB net.Conn) {
		n.Impair(a, b, memnet.Link{Loss: 0.3, Jitter: time.Second})
		var want []byte
		for i := range byte(200) {
			write(t, atA, i)
			want = append(want, i)
			time.Sleep(50 * time.Millisecond)
		}
		testutil.NoError(t, atA.Close())
		got, err := io.ReadAll(atB)
		testutil.NoError(t, err)
		testutil.Equal(t, got, want)
	})
}

func TestStream_OneWayCut(t *testing.T) {
	connected(t, func(t *testing.T, n *memnet.Net, atA, atB net.Conn) {
		mend := n.Impair(b, a, memnet.Cut)
		dialFails(t, n.Process(a), context.DeadlineExceeded)
		write(t, atA, 1)
		write(t, atB, 2)
		reads(t, atB, nil, memnet.Latency)
		testutil.NoError(t, atA.SetReadDeadline(time.Now().Add(time.Second)))
		reads(t, atA, os.ErrDeadlineExceeded, time.Second)
		testutil.NoError(t, atA.SetReadDeadline(time.Time{}))
		mend()
		reads(t, atA, nil, 400*time.Millisecond) // sent again at 0.2, 0.6 and 1.4 s
	})
}

func TestImpair_OverlappingFaultsEndOneByOne(t *testing.T) {
	connected(t, func(t *testing.T, n *memnet.Net, atA, atB net.Conn) {
		mend := n.Impair(a, b, memnet.Link{Delay: time.Second})
		n.Impair(a, b, memnet.Link{Delay: time.Second})
		for i, step := range []func(){func() {}, mend, n.Heal} {
			step()
			write(t, atA, 1)
			reads(t, atB, nil, time.Duration(2-i)*time.Second+memnet.Latency)
		}
	})
}

func TestKill_ClosesAndRefuses(t *testing.T) {
	connected(t, func(t *testing.T, n *memnet.Net, atA, atB net.Conn) {
		killed := n.Process(b)
		n.Kill(b)
		reads(t, atB, net.ErrClosed, 0)
		reads(t, atA, io.EOF, memnet.Latency)
		dialFails(t, n.Process(a), syscall.ECONNREFUSED)
		_, err := n.Process(b).Listen(t.Context(), "tcp", port)
		testutil.NoError(t, err)
		dialFails(t, killed, net.ErrClosed)
	})
}

func TestPowerOff_IsSilentUntilTheHostIsBack(t *testing.T) {
	connected(t, func(t *testing.T, n *memnet.Net, atA, _ net.Conn) {
		n.PowerOff(b)
		dialFails(t, n.Process(a), context.DeadlineExceeded)
		n.Process(b)
		reads(t, atA, syscall.ECONNRESET, 14*time.Second+2*memnet.Latency) // by the keep-alive
	})
}

func TestDatagrams_AreLostAndReordered(t *testing.T) {
	connected(t, func(t *testing.T, n *memnet.Net, _, _ net.Conn) {
		from, err := n.Process(a).ListenPacket(t.Context(), "udp", ":0")
		testutil.NoError(t, err)
		to, err := n.Process(b).ListenPacket(t.Context(), "udp", port)
		testutil.NoError(t, err)
		n.Impair(a, b, memnet.Link{Loss: 0.25, Jitter: time.Second})
		for i := range byte(200) {
			_, err := from.WriteTo([]byte{i}, to.LocalAddr())
			testutil.NoError(t, err)
		}
		testutil.NoError(t, to.SetDeadline(time.Now().Add(2*time.Second)))
		var got []byte
		for buf := make([]byte, 1); ; got = append(got, buf[0]) {
			if _, _, err := to.ReadFrom(buf); err != nil {
				break
			}
		}
		if len(got) < 130 || len(got) > 170 || slices.IsSorted(got) {
			t.Errorf("want about 150 of 200 datagrams, out of order; got %d: %v", len(got), got)
		}
	})
}
