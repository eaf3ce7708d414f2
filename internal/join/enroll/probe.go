package enroll

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/join/jointoken"
)

// Limits of what a server does for one Probe.
const (
	maxProbePorts = 3
	maxNonce      = 64
	datagrams     = 4 // one may be lost
	datagramPause = 100 * time.Millisecond

	// MaxRequest is the size of the largest request body.
	MaxRequest = 4 << 10
)

// Probe asks a server to reach the ports of the new host.
type Probe struct {
	Addr     netip.Addr
	TCP, UDP []uint16
	Nonce    string // for the host to recognize the datagrams
}

// ProbeResult has the TCP ports to which the server could not connect. Only the host can tell
// whether datagrams have arrived.
type ProbeResult struct {
	Closed []uint16
}

// DatagramPrefix begins every Datagram.
const DatagramPrefix = "berth port check "

// Datagram is what a server sends to a UDP port.
func (p Probe) Datagram(port uint16) []byte {
	return fmt.Appendf(nil, "%s%d %s", DatagramPrefix, port, p.Nonce)
}

// Ask has a server run the probe.
func (p Probe) Ask(ctx context.Context, t jointoken.Token, server netip.AddrPort) (
	result ProbeResult, err error) {
	_, err = call(ctx, t, server, PathProbe, p, &result)
	return result, err
}

// ServeProbe is the server's end of Ask. The caller has authenticated the host.
func ServeProbe(w http.ResponseWriter, r *http.Request) {
	var p Probe
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, MaxRequest)).Decode(&p)
	unicast := p.Addr.IsGlobalUnicast() || p.Addr.IsLoopback() && fromLoopback(r)
	if err != nil || !unicast || max(len(p.TCP), len(p.UDP)) > maxProbePorts || len(p.Nonce) > maxNonce {
		http.Error(w, "the port check needs a routable address and at most three ports",
			http.StatusBadRequest)
		return
	}
	var probes sync.WaitGroup
	for _, port := range p.UDP {
		probes.Go(func() { p.send(r.Context(), port) })
	}
	connects := func(port uint16) bool { return Connects(r.Context(), netip.AddrPortFrom(p.Addr, port)) }
	result := ProbeResult{Closed: Failing(p.TCP, connects)}
	probes.Wait()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(result) // the host sees a short body as an error
}

func fromLoopback(r *http.Request) bool {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // none: not loopback
	return from.Addr().IsLoopback()
}

func (p Probe) send(ctx context.Context, port uint16) {
	conn, err := net.Dial("udp", netip.AddrPortFrom(p.Addr, port).String())
	if err != nil {
		return // the host notices that nothing arrives
	}
	defer conn.Close()
	for range datagrams {
		_, _ = conn.Write(p.Datagram(port)) // as well
		if backoff.Sleep(ctx, datagramPause) != nil {
			return
		}
	}
}

// Connects reports whether a TCP connection to addr can be made.
func Connects(ctx context.Context, addr netip.AddrPort) bool {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr.String())
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Failing tries all ports at once.
func Failing[Port any](ports []Port, works func(Port) bool) (failed []Port) {
	ok := make([]bool, len(ports))
	var tries sync.WaitGroup
	for i, p := range ports {
		tries.Go(func() { ok[i] = works(p) })
	}
	tries.Wait()
	for i, p := range ports {
		if !ok[i] {
			failed = append(failed, p)
		}
	}
	return failed
}
