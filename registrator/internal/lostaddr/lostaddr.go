// Package lostaddr finds the instances whose address has left this host, and at which no other host answers either.
package lostaddr

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"berth/internal/problems"
	"berth/registrator/labels"
)

// Output names both addresses and the remedy.
func Output(lost netip.Addr, current string) string {
	const remedy = "correct PRIVATE_IP or whatever else names the old address, and recreate the container"
	return fmt.Sprintf("%s%s and has %s: %s", problems.LostAddress, lost, current, remedy)
}

// dialTimeout is longer than the 3 s in which the kernel finds that no neighbour has an address.
const dialTimeout = 4 * time.Second

// held has the registered addresses that this host has had. It belongs to the process, in which the agent starts again
// when the host's address changes.
var held sync.Map

// Host is what this host has now.
type Host struct {
	Addrs   []netip.Addr
	Current func() string // names the address to use instead of a lost one
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Examine returns a check's output for each socket, which is "" unless its address is lost. The values of sockets say
// whether the address is known to have been this host's. One that the host never had is left alone, as behind NAT.
func (h Host) Examine(ctx context.Context, sockets map[labels.Socket]bool) map[labels.Socket]string {
	if len(h.Addrs) == 0 { // a sandbox hides even the loopback address
		return nil
	}
	outputs := map[labels.Socket]string{}
	var absent []labels.Socket
	for at, bound := range sockets {
		outputs[at] = ""
		if at.IP.IsLoopback() || slices.Contains(h.Addrs, at.IP) {
			held.Store(at.IP, true)
		} else if _, had := held.Load(at.IP); had || bound {
			absent = append(absent, at)
		}
	}
	current := sync.OnceValue(h.Current)
	var mu sync.Mutex
	var dials sync.WaitGroup
	for _, at := range absent {
		dials.Go(func() {
			if h.unserved(ctx, at) {
				mu.Lock()
				defer mu.Unlock()
				outputs[at] = Output(at.IP, current())
			}
		})
	}
	dials.Wait()
	return outputs
}

// unserved is false for a floating address that another host serves. For a service without a TCP port, a connection can
// only show that no machine has the address.
func (h Host) unserved(ctx context.Context, at labels.Socket) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := h.Dial(ctx, "tcp", at.String())
	if err == nil {
		_ = conn.Close()
		return false
	}
	if at.Port.Proto == "tcp" && at.Port.Number > 0 {
		return true
	}
	return errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
