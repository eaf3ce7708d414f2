package joiner

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store/internal/membership"
)

type noRoster struct{}

func (noRoster) CatchUp(context.Context, []string, bool) bool { return false }

// The limit of tries is a time of so many intervals. The quick tries at the start do not count.
func TestJoining_LimitCountsIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Joiner{cfg: Config{Directory: new(membership.Directory), Roster: noRoster{}}, log: slog.New(slog.NewTextHandler(io.Discard, nil))}
		tries, began := 0, time.Now()
		err := c.keepJoined(t.Context(), &joining{
			pool: "LAN", addrs: []string{"gone:8301"}, limit: 3, interval: 10 * time.Second,
			changed: new(signal.Broadcast), connected: func() bool { return false },
			join: func(context.Context, []string) (int, error) {
				tries++
				return 0, errors.New("1 error occurred:\n\t* refused\n")
			},
		})
		if err == nil || !strings.Contains(err.Error(), "3 tries 10s apart: 1 error occurred: * refused") {
			t.Errorf("the agent ends with %v", err)
		}
		if took := time.Since(began); took < 20*time.Second || took > 35*time.Second || tries < 4 {
			t.Errorf("gave up after %v and %d tries", took, tries)
		}
	})
}

func TestAnnounce_RepeatsAJoinOnlyWithStrangers(t *testing.T) {
	var joins [][]string
	strangers := []string{"b"}
	j := &joining{
		addrs:     []string{"a", "b"},
		strangers: func(context.Context, []string) []string { return strangers },
		join: func(_ context.Context, addrs []string) (int, error) {
			joins = append(joins, addrs)
			return len(addrs), nil
		},
	}
	j.announce(t.Context())
	j.announce(t.Context())
	strangers = nil
	j.announce(t.Context())
	testutil.Equal(t, joins, [][]string{{"a", "b"}, {"b"}})
}
