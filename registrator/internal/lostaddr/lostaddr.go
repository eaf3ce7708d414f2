// Package lostaddr finds the instances whose address has left this host, and at which no other host answers either.
package lostaddr

import (
	"errors"
	"fmt"
	"net/netip"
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

// behindNAT is the remedy for an address that is still right. The agent remembers it while it runs, and in docker.json.
const behindNAT = ". If that address is now a NAT gateway's, remove the containers that use it, restart the agent, and create them again"

// DialTimeout is longer than the 3 s in which the kernel finds that no neighbour has an address.
const DialTimeout = 4 * time.Second

// Examine returns a check's output for each socket, which is "" unless its address is lost. It dials only those whose
// value in sockets says that the address has left this host. current names the address to use instead.
func Examine(sockets map[labels.Socket]bool, dial func(addr string) error, current func() string) map[labels.Socket]string {
	outputs := map[labels.Socket]string{}
	var absent []labels.Socket
	for at, left := range sockets {
		if outputs[at] = ""; left {
			absent = append(absent, at)
		}
	}
	var mu sync.Mutex
	var dials sync.WaitGroup
	for _, at := range absent {
		dials.Go(func() {
			if unserved(at.Port, dial(at.String())) {
				mu.Lock()
				defer mu.Unlock()
				outputs[at] = Output(at.IP, current()) + behindNAT
			}
		})
	}
	dials.Wait()
	return outputs
}

// unserved is false for a floating address that another host serves. For a service without a TCP port, a connection can
// only show that no machine has the address.
func unserved(port labels.Port, err error) bool {
	if port.Proto == "tcp" && port.Number > 0 {
		return err != nil
	}
	return errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
