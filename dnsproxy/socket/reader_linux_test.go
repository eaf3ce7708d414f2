//go:build !portable

package socket

import (
	"errors"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// relay is a reader that passes each datagram to an upstream, and its response back. A datagram
// "direct" makes it go direct, whatever the speed of the machine.
type relay struct {
	*Binding
	client   net.Conn
	upstream net.PacketConn
	serving  sync.WaitGroup
}

func startLines(t *testing.T) *Lines {
	before := runtime.GOMAXPROCS(2) // one reader, which may go direct
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	lines, err := NewLines()
	testutil.NoError(t, err)
	testutil.Start(t, lines.Run)
	return lines
}

func startRelay(t *testing.T, lines *Lines) *relay {
	b, err := Listen("127.0.0.1:0")
	testutil.NoError(t, err)
	testutil.NoError(t, b.OpenReaders())
	r := &relay{Binding: b}
	r.upstream, err = net.ListenPacket("udp", "127.0.0.1:0")
	testutil.NoError(t, err)
	r.client, err = net.Dial("udp", b.Addr.String())
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = b.Close(); r.serving.Wait(); _ = r.client.Close(); _ = r.upstream.Close() })
	_ = r.client.SetDeadline(time.Now().Add(10 * time.Second))
	_ = r.upstream.SetDeadline(time.Now().Add(10 * time.Second))
	to := r.upstream.LocalAddr().(*net.UDPAddr).AddrPort()
	r.serving.Go(func() {
		b.Readers[0].Serve(lines, func(batch *Batch, n int) {
			for i := range n {
				msg, _ := batch.Packet(i)
				back := batch.Return(i)
				b.Readers[0].setDirect(string(msg) == "direct")
				l, err := lines.Open(netip.AddrPort{}, to, func(response []byte, err error) {
					if err == nil {
						lines.Reply(back, slices.Clone(response))
					}
				})
				if err == nil {
					_ = l.Send(msg)
				}
			}
		})
	})
	return r
}

// send returns when the upstream has text. It responds when respond is called.
func (r *relay) send(t *testing.T, text string) (respond func()) {
	t.Helper()
	_, _ = r.client.Write([]byte(text))
	_, from, err := r.upstream.ReadFrom(make([]byte, 100))
	testutil.NoError(t, err)
	return func() { _, _ = r.upstream.WriteTo([]byte(text), from) }
}

func (r *relay) expect(t *testing.T, text string) {
	t.Helper()
	buf := make([]byte, 100)
	n, err := r.client.Read(buf)
	testutil.NoError(t, err)
	testutil.Equal(t, string(buf[:n]), text)
}

func TestReader_LosesNothingBetweenItsWaysToWait(t *testing.T) {
	lines := startLines(t)
	relays := []*relay{startRelay(t, lines), startRelay(t, lines)}
	for i := range 120 {
		r, text := relays[i%2], []string{"direct", "direct", "poller"}[i%3]
		r.send(t, text)()
		r.expect(t, text)
	}
}

func TestReader_GivesTheLinesBack(t *testing.T) {
	for name, end := range map[string]func(*relay){
		"idle":    func(*relay) {},
		"stopped": func(r *relay) { r.Readers[0].Stop(); r.serving.Wait() },
		"closed":  func(r *relay) { _ = r.Close(); r.serving.Wait() },
	} {
		t.Run(name, func(t *testing.T) {
			lines := startLines(t)
			busy, other := startRelay(t, lines), startRelay(t, lines)
			respond := other.send(t, "poller")
			busy.send(t, "direct")
			end(busy)
			testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
				if lines.claimed.Load() {
					return errors.New("the reader still has the lines")
				}
				return nil
			})
			respond()
			other.expect(t, "poller")
		})
	}
}

// The clients are connected, so they take replies only from the socket that they sent to.
func TestLines_RepliesOfOneRoundLeaveThroughTheirSockets(t *testing.T) {
	lines := startLines(t)
	a, b := startRelay(t, lines), startRelay(t, lines)
	order := append(slices.Repeat([]*relay{a}, batchSize+3), b, a, b, b)
	var responses []func()
	for _, r := range order {
		responses = append(responses, r.send(t, r.Addr.String()))
	}
	lines.reader.Lock()
	for _, respond := range responses {
		respond()
	}
	lines.reader.Unlock()
	for _, r := range order {
		r.expect(t, r.Addr.String())
	}
}
