package standby

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/dnsproxy"
	"berth/internal/datadir"
	"berth/internal/domains"
	"berth/store/state"
)

// View returns a catalog that was never filled, so that its names get SERVFAIL.
func (r Rules) View() dnsproxy.View { return r.noCatalog() }

func (r Rules) noCatalog() noCatalog { return noCatalog{empty(), r.Services, r.Hosts} }

func (r Rules) domains() (list []domains.Domain) {
	for _, name := range r.Domains {
		list = append(list, domains.Domain{Name: name})
	}
	return list
}

var empty = sync.OnceValue(func() state.View { return state.New(nil).View() })

// WithoutCatalog makes c answer as the standby does, for an agent that cannot open its store.
func WithoutCatalog(c *dnsproxy.Config, file datadir.File) {
	r, _ := loadRules(file, c.Logger)
	c.View, c.Remote, c.Domains = r.View, noRemote{}, r.domains
}

type noCatalog struct {
	state.View
	services, hosts []string
}

func (noCatalog) Synced() bool       { return false }
func (noCatalog) Lag() time.Duration { return 0 }

// Had reports whether a short name was a service's, if there is a list.
func (c noCatalog) Had(name string) (had, known bool) {
	_, exact := slices.BinarySearch(c.services, name)
	_, cleaned := slices.BinarySearch(c.services, strings.ReplaceAll(name, "_", "-"))
	return exact || cleaned, c.services != nil
}

// Hosts implements dnsproxy.View. The upstreams would deny these names, or have other addresses for them.
func (c noCatalog) Hosts() iter.Seq[string] { return slices.Values(c.hosts) }

// awaited is noCatalog in the standby, where an agent with the catalog may be about to return.
type awaited struct {
	noCatalog
	*expectation
}

// expectation is the time until which an agent counts as late, not as gone. It is safe for concurrent use.
type expectation struct{ until atomic.Pointer[time.Time] }

func (e *expectation) expect(within time.Duration) { e.until.Store(new(time.Now().Add(within))) }

// Expected reports whether that time lasts.
func (e *expectation) Expected() bool {
	until := e.until.Load()
	return until != nil && time.Now().Before(*until)
}

// noRemote gives SERVFAIL for other datacenters and prepared queries, which would get NXDOMAIN without a Remote.
type noRemote struct{}

var errNoAgent = errors.New("no agent runs")

func (noRemote) Service(context.Context, string, string) ([]*berth.HealthEntry, error) {
	return nil, errNoAgent
}

func (noRemote) Node(context.Context, string, string) (*berth.Node, error) { return nil, errNoAgent }

func (noRemote) Query(context.Context, string, string, netip.Addr) (*berth.QueryResult, error) {
	return nil, errNoAgent
}
