//go:build fault

package fault

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"
)

// sameHashes waits until `berth operator raft verify` finds the same state on all servers.
func (c *Cluster) sameHashes() {
	c.t.Helper()
	c.eventually(patience(10*time.Second), func() error {
		if out, err := c.servers[0].berth("operator", "raft", "verify"); err != nil {
			return fmt.Errorf("berth operator raft verify: %w: %s", err, out)
		}
		return nil
	})
}

// sameDNS waits until every client's DNS has the leader's records for all services and nodes.
func (c *Cluster) sameDNS() {
	c.t.Helper()
	c.publish(c.servers[0], "last") // a frozen client lacks at least this
	for _, client := range c.clients {
		c.eventually(patience(5*time.Second), func() error {
			lead, err := c.leader("dc1")
			if err != nil {
				return err
			}
			return compareDNS(client, lead)
		})
	}
}

func compareDNS(client, lead *host) error {
	queries := map[string]uint16{}
	for _, h := range []*host{client, lead} { // the client may have names that should be gone
		var services map[string][]string
		if err := h.getJSON("/v1/catalog/services?stale", &services); err != nil {
			return err
		}
		for name := range services {
			queries[name+".service.consul."] = dns.TypeSRV
		}
		var nodes []struct{ Node string }
		if err := h.getJSON("/v1/catalog/nodes?stale", &nodes); err != nil {
			return err
		}
		for _, n := range nodes {
			queries[n.Node+".node.consul."] = dns.TypeA
		}
	}
	for name, qtype := range queries {
		want, err := lead.records(name, qtype)
		if err != nil {
			return err
		}
		got, err := client.records(name, qtype)
		if err != nil {
			return err
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("%s is %q on %s, and %q on the leader", name, got, client.name, want)
		}
	}
	return nil
}

// records returns the sorted answer section. It asks by TCP, because UDP gets a random subset.
func (h *host) records(name string, qtype uint16) ([]string, error) {
	conn, err := dialIn(context.Background(), h.ns, "tcp", dnsAddr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	query := new(dns.Msg).SetQuestion(name, qtype)
	response, _, err := new(dns.Client).ExchangeWithConn(query, &dns.Conn{Conn: conn})
	if err != nil {
		return nil, err
	}
	var records []string
	for _, rr := range response.Answer {
		records = append(records, rr.String())
	}
	slices.Sort(records)
	return records, nil
}
