package advertised

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/testkit/testutil"
)

// host has one address. Nothing is sent to it.
type host struct{ addr atomic.Value }

func (*host) Hostname() (string, error)            { return "n1", nil }
func (*host) LowPorts() bool                       { return false }
func (*host) Template(text string) (string, error) { return text, nil }

func (h *host) Interfaces() ([]options.HostAddr, error) {
	return []options.HostAddr{{Interface: "test0", Addr: netip.MustParseAddr(h.addr.Load().(string))}}, nil
}

func TestWatch_EndsOnlyForALastingAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := new(host)
		h.addr.Store("10.0.0.1")
		cfg, err := options.Load(options.Sources{Host: h, Sources: config.Sources{Inline: []string{"data_dir: " + t.TempDir()}}})
		testutil.NoError(t, err)
		ended, log := make(chan error, 1), testutil.Logger(t)
		go func() {
			ended <- watch(t.Context(), cfg, log, func(context.Context, ...int) <-chan struct{} { return nil })
		}()
		time.Sleep(addressPoll / 2)
		for _, addr := range []string{"10.0.0.2", "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.3"} {
			testutil.Equal(t, len(ended), 0)
			h.addr.Store(addr)
			time.Sleep(addressPoll)
		}
		testutil.Equal(t, len(ended) == 1 && errors.Is(<-ended, ErrMoved), true)
	})
}
