package daemon_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

const lanNAS = `{"Name":"nas","Address":"192.0.2.7","Port":5000,"Hosts":["nas.lan"],"Check":{"TTL":"9h","Status":"passing"}}`

// startWithNAS starts a server and a client that has registered a device. With byInit, the client is one of `berth init`.
func (c *cluster) startWithNAS(byInit bool) (server, client *host) {
	c.prepare(1, 1)
	server, client = c.servers[0], c.clients[0]
	if byInit {
		client.files = []string{filepath.Join(c.t.TempDir(), enroll.ConfigFile)}
		testutil.NoError(c.t, os.WriteFile(client.files[0], []byte("{}"), 0o600))
	}
	each(c.hosts(), (*host).start)
	c.within(usual, c.whole)
	client.mustPut("/v1/agent/service/register", lanNAS)
	c.within(usual, server.hasInCatalog("nas", true))
	return server, client
}

func (h *host) hasInCatalog(service string, want bool) condition {
	return h.mentions("/v1/catalog/services", `"`+service+`"`, want)
}

func (h *host) lostServices() (list []problems.Problem, err error) {
	body, err := h.get("/v1/health/problems")
	err = errors.Join(err, json.Unmarshal([]byte(body), &list))
	return slices.DeleteFunc(list, func(p problems.Problem) bool { return p.Kind != problems.KindServiceLost }), err
}

func (h *host) listsAsLost(want ...string) condition {
	return func() error {
		list, err := h.lostServices()
		var got []string
		for _, p := range list {
			got = append(got, p.Service)
		}
		return errors.Join(err, expect(slices.Equal(got, want), "the lost services are %v, want %v", got, want))
	}
}

func (h *host) reinstall() {
	h.wipe()
	h.start()
}

func TestLostService_IsListedUntilItIsBack(t *testing.T) {
	simulate(t, func(c *cluster) {
		s, h := c.startWithNAS(true)
		h.wipe()
		c.cut(h, s)
		h.start()
		h.restart() // before it has read the catalog
		c.heal()
		c.within(usual, s.listsAsLost("nas"), s.hasInCatalog("nas", false),
			s.mentions("/v1/health/problems", "`berth services register -name nas -address 192.0.2.7 -port 5000 -hosts nas.lan`", true))

		h.kill()
		h.start()
		time.Sleep(5 * time.Minute)
		c.now(s.listsAsLost("nas"), s.hasInCatalog("nas", false), h.healthy)

		h.mustPut("/v1/agent/service/register", lanNAS)
		c.within(usual, s.listsAsLost())
		h.mustPut("/v1/agent/service/deregister/nas", "")
		h.restart()
		time.Sleep(time.Minute)
		c.now(s.listsAsLost())
	})
}

// The package starts an agent before the join, and that saves the names which it grants to a file's service.
func TestLostService_BesideAJournalWithoutRegistrations(t *testing.T) {
	simulate(t, func(c *cluster) {
		s, h := c.startWithNAS(true)
		h.wipe()
		byInit := h.files
		h.files = nil
		h.set(settings{"retry_join": []string{}, "services": []settings{{"name": "files", "port": 99, "hosts": []string{"f.lan"}}}})
		c.cut(h, s)
		h.start()
		time.Sleep(10 * time.Second)
		h.kill()
		_, err := os.Stat(datadir.ServiceJournal.In(h.dir).Path)
		testutil.NoError(c.t, errors.Join(err, os.Remove(datadir.NodeID.In(h.dir).Path), os.Remove(datadir.NodeID.In(h.dir).Path+".sum")))
		c.heal()
		h.files = byInit
		h.set(settings{"retry_join": ips(s)})
		h.start()
		c.within(usual, s.listsAsLost("nas"))
	})
}

// A user may set the empty host up, and register devices there, before it joins its former cluster.
func TestLostService_BesideNewerRegistrations(t *testing.T) {
	simulate(t, func(c *cluster) {
		s, h := c.startWithNAS(true)
		h.mustPut("/v1/agent/service/register", `{"Name":"printer"}`)
		h.mustPut("/v1/agent/service/register", `{"Name":"old","ID":"nas <2>"}`)
		h.wipe()
		byInit := h.files
		h.files = nil
		c.cut(h, s)
		h.start()
		h.mustPut("/v1/agent/service/register", `{"Name":"printer"}`)
		h.mustPut("/v1/agent/service/register", `{"Name":"old","ID":"nas <2>"}`)
		h.mustPut("/v1/agent/service/deregister/nas%20%3C2%3E", "")
		h.kill()
		testutil.NoError(c.t, errors.Join(os.Remove(datadir.NodeID.In(h.dir).Path), os.Remove(datadir.NodeID.In(h.dir).Path+".sum")))
		c.heal()
		h.files = byInit
		h.start()
		c.within(usual, s.listsAsLost("nas"), s.hasInCatalog("printer", true))
	})
}

func TestGiveWay_ADismissalCoversOneLossOfOneService(t *testing.T) {
	simulate(t, func(c *cluster) {
		s, h := c.startWithNAS(true)
		h.mustPut("/v1/agent/service/register", `{"Name":"printer"}`)
		h.reinstall()
		var list []problems.Problem
		c.within(usual, func() (err error) {
			list, err = s.lostServices()
			return errors.Join(err, expect(len(list) == 2, "the lost services are %v", list))
		})
		nas := list[slices.IndexFunc(list, func(p problems.Problem) bool { return p.Service == "nas" })]
		_, err := s.request("DELETE", "/v1/health/problem/"+nas.ID, "")
		testutil.NoError(c.t, err)
		c.now(s.listsAsLost("printer"))
		h.restart()
		time.Sleep(time.Minute)
		c.now(s.listsAsLost("printer"))

		h.mustPut("/v1/agent/service/register", lanNAS)
		h.reinstall()
		c.within(usual, s.listsAsLost("nas"))
	})
}

func TestGiveWay_NothingIsLost(t *testing.T) {
	restoreAfter := func(s *host, change func()) {
		snapshot, err := s.get("/v1/snapshot")
		testutil.NoError(s.c.t, err)
		change()
		s.mustPut("/v1/snapshot", snapshot)
	}
	deregister := func(h *host) { h.mustPut("/v1/agent/service/deregister/nas", "") }
	simulateEach(t, map[string]func(s, h *host){
		"deregistered before the loss": func(_, h *host) {
			deregister(h)
			h.reinstall()
		},
		"a restore brings back what was deregistered": func(s, h *host) {
			restoreAfter(s, func() { deregister(h) })
			h.restart()
		},
		"that host then joins under a new node ID": func(s, h *host) {
			restoreAfter(s, func() { deregister(h); h.kill() })
			testutil.NoError(h.c.t, os.Remove(datadir.NodeID.In(h.dir).Path))
			h.start()
		},
		"a file's service is removed from a host without a journal": func(s, h *host) {
			deregister(h)
			h.set(settings{"service": settings{"name": "nas"}})
			h.reinstall()
			h.c.within(usual, s.hasInCatalog("nas", true))
			delete(h.settings, "service")
			h.restart()
		},
		"a file's service and a container": func(s, h *host) {
			deregister(h)
			h.engine = enginetest.New()
			h.c.t.Cleanup(h.engine.Pipe())
			web := h.engine.Run(enginetest.Container{Name: "web", Labels: map[string]string{"SERVICE_NAME": "web"},
				Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "8080"}}}})
			h.set(settings{"service": settings{"name": "printer"}, "registrator": settings{"docker": "unix:///scripted"}})
			h.restart()
			h.c.within(usual, s.hasInCatalog("web", true), s.hasInCatalog("printer", true))
			h.wipe()
			h.engine.Stop(web)
			h.start()
		},
		"the host leaves and returns with its data": func(s, h *host) {
			h.mustPut("/v1/agent/leave", "")
			testutil.NoError(h.c.t, <-h.exit)
			h.kill()
			h.start()
			h.mustPut("/v1/agent/join/"+s.ip, "")
			h.c.within(usual, s.hasInCatalog("nas", true))
			deregister(h)
		},
	}, func(c *cluster, happen func(s, h *host)) {
		s, h := c.startWithNAS(true)
		happen(s, h)
		time.Sleep(3 * time.Minute)
		c.now(c.whole, s.hasInCatalog("nas", false), s.listsAsLost())
	})
}

func TestGiveWay_AnAgentSetUpByHandListsNoLostService(t *testing.T) {
	simulate(t, func(c *cluster) {
		s, h := c.startWithNAS(false)
		h.reinstall()
		time.Sleep(time.Minute)
		c.now(s.hasInCatalog("nas", false), s.listsAsLost())
		_, err := os.Stat(datadir.LostServices.In(h.dir).Path)
		testutil.Equal(c.t, errors.Is(err, os.ErrNotExist), true)
	})
}
