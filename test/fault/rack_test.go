//go:build fault

package fault

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

const rackName = "web.service.consul"

// certify gives stopped hosts their certificates, as `berth init` and its join lines do.
func (c *Cluster) certify() {
	roster, err := hostcert.NewRoster([]string{testKey})
	testutil.NoError(c.t, err)
	keys := map[*host]hostcert.Key{}
	identity := func(h *host) hostcert.Identity {
		return hostcert.Identity{Node: h.name, Datacenter: h.dc, Server: h.server}
	}
	for _, h := range c.hosts {
		keys[h] = hostcert.NewKey()
		testutil.NoError(c.t, roster.List(hostcert.Host{Identity: identity(h), Key: keys[h].Public()}, false))
	}
	for _, h := range c.hosts {
		own := hostcert.Credentials{Key: keys[h]}
		own.Grant, err = roster.Issue(identity(h), own.Key.Public())
		testutil.NoError(c.t, errors.Join(err, os.MkdirAll(h.dataDir(), 0o700), own.Save(h.dataDir())))
	}
}

// unplug takes hosts off the switch with one command, so that they fall silent together.
func (c *Cluster) unplug(hosts []*host) {
	ipBatch(c.t, c.sw.name, plain.Each(hosts, func(h *host) string {
		return fmt.Sprintf("link set p%d nomaster", slices.Index(c.hosts, h)+1)
	})...)
}

// loseRack returns how long each survivor's DNS takes to have exactly the survivors, in ascending order. With backups,
// the survivors' instances are such.
func loseRack(t *testing.T, clients, lost int, backups bool) []time.Duration {
	c := newCluster(t, options{servers: 1, clients: clients, stopped: true, configure: func(h *host) {
		likeInit(h)
		h.set(map[string]any{"dns_config": map[string]any{"udp_answer_limit": clients + 1}})
	}})
	c.certify()
	for _, h := range c.hosts {
		h.Start()
		c.deploy(h, "web", `"Port":80`)
	}
	for _, h := range c.hosts {
		c.answers(h, rackName, plain.Each(c.hosts, (*host).addr)...)
	}
	survivors, rack := c.hosts[:len(c.hosts)-lost], c.hosts[len(c.hosts)-lost:]
	for _, h := range survivors {
		c.deploy(h, "web", fmt.Sprintf(`"Port":80,"Meta":{"dns_backup":"%t"}`, backups))
	}
	time.Sleep(10 * time.Second) // the gossip about the joins ends

	want, took := plain.Each(survivors, (*host).addr), make([]time.Duration, len(survivors))
	began := time.Now()
	c.unplug(rack)
	var polls sync.WaitGroup
	for i, h := range survivors {
		polls.Go(func() {
			for err := h.resolvesTo(rackName, want...); err != nil; err = h.resolvesTo(rackName, want...) {
				if time.Since(began) > 3*time.Minute { // it hangs
					t.Error(err)
					break
				}
				time.Sleep(20 * time.Millisecond)
			}
			took[i] = time.Since(began).Round(10 * time.Millisecond)
		})
	}
	for _, h := range rack {
		h.Kill()
	}
	polls.Wait()
	slices.Sort(took)
	return took
}

func TestFigure_RackLosesPower(t *testing.T)      { timeRackLoss(t, false) }
func TestFigure_BackupsReplaceARack(t *testing.T) { timeRackLoss(t, true) }

// Each round has a new cluster, because gossip probes less often after a loss.
func timeRackLoss(t *testing.T, backups bool) {
	figures(t)
	const clients, lost, rounds = 11, 8, 7
	var last []time.Duration
	for round := range rounds {
		ok := t.Run(fmt.Sprint(round+1), func(t *testing.T) {
			took := loseRack(t, clients, lost, backups)
			t.Log("at each survivor:", took)
			last = append(last, slices.Max(took))
		})
		if !ok {
			return
		}
	}
	slices.Sort(last)
	t.Logf("%d of %d hosts lose power, and the last has left all survivors' DNS (%d rounds): median %v, worst %v",
		lost, clients+1, len(last), last[len(last)/2], slices.Max(last))
}

func TestFigure_ADatacenterReplacesARack(t *testing.T) {
	figures(t)
	c := newCluster(t, options{servers: 1, clients: 11, datacenters: 2})
	server, far, rack := c.servers[0], c.hosts[1], c.clients[:8]
	for _, h := range append([]*host{far}, rack...) {
		c.deploy(h, "web", `"Port":80`)
	}
	c.answers(server, "web.service.dc2.consul", far.addr())
	testutil.NoError(t, server.put("/v1/failover/web", `{"Datacenters": ["dc2"]}`))
	time.Sleep(10 * time.Second) // the gossip about the joins ends
	began := time.Now()
	c.unplug(rack)
	for _, h := range rack {
		h.Kill()
	}
	for _, h := range append([]*host{server}, c.clients[8:]...) {
		c.answers(h, rackName, far.addr())
	}
	t.Log("8 of 12 hosts lose power, and all survivors' DNS leads to dc2 after", time.Since(began))
}
