package newcomers

import (
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func prefixes(texts ...string) (list []netip.Prefix) {
	for _, text := range texts {
		list = append(list, netip.MustParsePrefix(text))
	}
	return list
}

func TestTracker_ANewSubnetMayBeABridgeForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker := &Tracker{Bridges: func() *berth.Bridges { return nil }}
		unsure := func(ip string) bool {
			_, unsure := tracker.Guess(netip.MustParseAddr(ip))
			return unsure
		}
		now := prefixes("192.0.2.11/24", "172.20.0.1/16", "fe80::1/64")
		tracker.noteSubnets(prefixes("192.0.2.10/24"), now)
		tracker.noteSubnets(now, now)
		for ip, want := range map[string]bool{"172.20.0.2": true, "172.20.0.1": false, "192.0.2.77": false, "fe80::2": false} {
			if unsure(ip) != want {
				t.Errorf("%s: want unsure to be %v", ip, want)
			}
		}
		time.Sleep(freshFor)
		testutil.Equal(t, unsure("172.20.0.2"), false)
	})
}

func TestTracker_QueriesOfOneClientShareASearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		searches, all := 0, new(sync.WaitGroup)
		tracker := &Tracker{Bridges: func() *berth.Bridges { return nil }}
		tracker.Search = func(netip.Addr) Result {
			searches++
			return Absent
		}
		tracker.noteSubnets(nil, prefixes("172.20.0.1/16"))
		for range 10 {
			all.Go(func() { tracker.Await(netip.MustParseAddr("172.20.0.2")) })
		}
		all.Wait()
		testutil.Equal(t, searches, 1)
	})
}

func TestTracker_AChangeOfTheInterfacesEndsOnlyEarlierResults(t *testing.T) {
	ip := netip.MustParseAddr("172.20.0.2")
	bridges := &berth.Bridges{List: []berth.Bridge{{ID: "app", Range: netip.MustParsePrefix("172.20.0.0/16")}}}
	tracker := &Tracker{Bridges: func() *berth.Bridges { return bridges }}
	tracker.Search = func(netip.Addr) Result {
		tracker.forgetResults()
		return Unanswered
	}
	tracker.Await(ip)
	network, _ := tracker.Guess(ip)
	testutil.Equal(t, network, "app")
	tracker.forgetResults()
	_, unsure := tracker.Guess(ip)
	testutil.Equal(t, unsure, true)
}
