package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/text/plain"
)

const (
	nasAddress = "192.0.2.7"
	nasBody    = `{"Name":"nas","Address":"192.0.2.7","Port":5000,"Hosts":["NAS.example.com."],"Check":{"TTL":"9h","Status":"passing"}}`
)

func (h *host) hasNASAt(want ...string) condition {
	return func() error {
		r, err := h.agent().Resolve(context.Background(), "nas.example.com")
		got := plain.Each(r.Answers, func(a berth.DNSRecord) string { return a.Data })
		return errors.Join(err, expect(slices.Equal(got, want), "the name at %s is %s %v, want %v", h.label, r.Status, got, want))
	}
}

func (h *host) refusesService(body, why string) condition {
	return func() error {
		err := h.put("/v1/agent/service/register", body)
		return expect(strings.Contains(fmt.Sprint(err), why), "got %v, want %s", err, why)
	}
}

func TestDevice_StaysWhileEitherHostFindsItHealthy(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(1, 2)
		s, a, b := c.servers[0], c.clients[0], c.clients[1]
		c.now(a.refusesService(nasBody, "berth domain add example.com"))
		c.now(a.refusesService(`{"Name":"nas","Address":"[2001:db8::7]","Hosts":["nas.lan"]}`, "without brackets"))
		s.mustPut("/v1/domain/example.com", "{}")
		time.Sleep(time.Second)
		a.mustPut("/v1/agent/service/register", nasBody)
		stop := c.always(s.hasNASAt(nasAddress))
		a.kill()
		a.start()
		c.within(usual, c.whole)
		c.now(b.refusesService(`{"Name":"other","Hosts":["nas.example.com"]}`, "the service nas on c1"))
		b.mustPut("/v1/agent/service/register", nasBody)
		c.now(s.resolves("nas.service", nasAddress))
		a.powerOff()
		time.Sleep(2 * time.Minute)
		a.start()
		c.within(usual, c.whole)
		b.mustPut("/v1/agent/check/fail/service:nas", "")
		time.Sleep(time.Minute)
		stop()
		a.mustPut("/v1/agent/service/deregister/nas", "")
		c.within(usual, s.hasNASAt())
	})
}

func TestDevice_InAFileFollowsTheDomainsAndTheOwner(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(1, 1)
		s, h := c.servers[0], c.clients[0]
		in := func(name, address string) settings {
			return settings{"service": settings{"name": name, "address": address, "hosts": []string{"nas.example.com"}}}
		}
		reports := func(text string, want bool) condition { return s.mentions("/v1/health/problems", text, want) }
		s.set(in("nas", nasAddress))
		each(c.hosts(), (*host).start)
		c.within(usual, c.whole, reports("berth domain add example.com", true))
		s.mustPut("/v1/domain/example.com", "{}")
		c.within(usual, h.hasNASAt(nasAddress), reports("dns-meta", false))

		h.set(in("other", "192.0.2.8"))
		h.restart()
		c.within(usual, c.whole, reports("the service nas on s1", true))
		stop := c.always(h.hasNASAt(nasAddress))
		s.kill()
		s.start()
		time.Sleep(2 * time.Minute)
		stop()

		_, err := s.request("DELETE", "/v1/domain/example.com", "")
		c.within(usual, func() error { return err }, s.mentions("/v1/catalog/service/nas", `"nas.example.com."`, false))
	})
}

// Neither agent can refuse the name, because each lacks the other's claim.
func TestDevice_YieldsToAClaimThatWasMadeAtTheSameTime(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(1, 1)
		s, h := c.servers[0], c.clients[0]
		s.mustPut("/v1/domain/example.com", "{}")
		time.Sleep(time.Second)
		c.cut(h, s)
		s.mustPut("/v1/agent/service/register", nasBody)
		h.mustPut("/v1/agent/service/register", `{"Name":"other","Address":"192.0.2.8","Hosts":["nas.example.com"]}`)
		c.heal()
		c.within(usual, s.mentions("/v1/health/problems", "the service nas on s1", true), h.hasNASAt(nasAddress))
		s.mustPut("/v1/agent/service/deregister/nas", "")
		c.within(2*time.Minute, s.hasNASAt("192.0.2.8"))
	})
}

// The cut keeps the former service in the client's replica, as the way through the leader does for a moment.
func TestDevice_TakesANameThatItsAgentHasJustFreed(t *testing.T) {
	const other = `{"Name":"other","Address":"192.0.2.8","Hosts":["nas.example.com"]}`
	for how, request := range map[string][2]string{
		"deregistered":  {"/v1/agent/service/deregister/nas", ""},
		"without hosts": {"/v1/agent/service/register", `{"Name":"nas","Address":"192.0.2.7"}`},
		"another name":  {"/v1/agent/service/register", `{"Name":"nas","Address":"192.0.2.7","Hosts":["disk.example.com"]}`},
	} {
		t.Run(how, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.start(1, 1)
				s, h := c.servers[0], c.clients[0]
				s.mustPut("/v1/domain/example.com", "{}")
				time.Sleep(time.Second)
				h.mustPut("/v1/agent/service/register", nasBody)
				time.Sleep(time.Second) // the client's DNS has the name sooner than its replica
				c.now(h.refusesService(other, "the service nas on c1"))
				c.cut(h, s)
				h.mustPut(request[0], request[1])
				h.mustPut("/v1/agent/service/register", other)
				c.heal()
				c.within(usual, s.hasNASAt("192.0.2.8"), h.hasNASAt("192.0.2.8"))
			})
		})
	}
}
