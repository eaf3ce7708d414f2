package install

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/tailscale"
)

// verify looks up the names until all resolve, short names to the addresses that berth has. After the settle time it
// returns the last error.
func verify(ctx context.Context, h *hostdns.Host, o Options, names []string) error {
	if o.Mode != hostdns.Docker && o.heldBehind == "" {
		if fault := tailscale.Race(ctx, h, o.Domain); fault != "" {
			return errors.New(fault + "; --mode docker serves only containers")
		}
	}
	ctx, cancel := context.WithTimeout(ctx, h.SettleTime())
	defer cancel()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for _, name := range names {
		query := name
		if name == hostdns.LocalName(o.Domain) { // a wildcard in a search domain must not stand in for berth
			query = hostdns.Absolute(name)
		}
		var last error
		for {
			addrs, err := probe.Lookup(ctx, h, query)
			if err == nil {
				err = checkAnswer(ctx, o, name, addrs)
			}
			if err != nil && ctx.Err() != nil && last != nil {
				err = last // it says more than that the time is over
			}
			last = err
			if err == nil {
				h.ReportStep(hostdns.Fine, "getaddrinfo %s: %s", name, addrs)
				break
			}
			select {
			case <-ctx.Done():
				if errors.Is(ctx.Err(), context.Canceled) {
					return ctx.Err()
				}
				h.ReportStep(hostdns.Bad, "getaddrinfo %s: %v", name, err)
				return fmt.Errorf("%s does not resolve as it should: %w", name, err)
			case <-tick.C:
			}
		}
	}
	return nil
}

// checkAnswer compares the addresses of a short name with those that berth has, since another domain in the search list may
// have the name too. With --search last and none, that domain may win.
func checkAnswer(ctx context.Context, o Options, name, addrs string) error {
	if o.Search != hostdns.First || o.searchedLater || strings.Contains(name, ".") {
		return nil
	}
	a, err := probe.Ask(ctx, "udp", o.Address, name+".service."+o.Domain)
	if err != nil {
		return err
	}
	if overlap(probe.JoinAddrs(a.Addrs), addrs) {
		return nil
	}
	return fmt.Errorf("the host says %s, berth says %s: a domain that is searched before %s has this name, too; --search last accepts that", addrs, a, o.searchDomain())
}
