package explaincmd

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/host/sockets"
)

// lookInDNS is for a host on which nobody has a token. DNS has the healthy instances, and says
// nothing of the others.
func (c *waitCommand) lookInDNS(e *cli.Env) (seen sighting, err error) {
	c.dns.addr, c.dns.timeout = c.dns.server(e), lookLimit
	if c.localDomain == "" {
		if err = c.findDomain(e); err != nil {
			return seen, err
		}
	}
	if c.engine != nil && !c.serviceOnly {
		found, err := c.engine.find(e.Ctx, c.name)
		if err != nil {
			return seen, fmt.Errorf("asking Docker: %w", err)
		}
		for _, container := range found {
			faults, err := c.dnsFaults(e, container)
			if err != nil {
				return seen, err
			}
			inDNS := []string{container.name + ".container." + c.domain}
			seen.local = append(seen.local, candidate{name: container.name, faults: faults, inDNS: inDNS})
		}
	}
	if c.isID() && len(c.name) > 63 { // a whole ID is too long for a label in DNS
		return seen, nil
	}
	for _, kind := range []string{"service", "container", "project"} {
		targets, err := c.targets(e, c.name+"."+kind+"."+c.localDomain)
		var inDNS []string
		if kind != "service" {
			inDNS = []string{c.name + "." + kind + "." + c.domain}
		} else if len(targets) > 0 {
			for i := range seen.local {
				seen.local[i].inDNS = nil
			}
		}
		for _, t := range targets {
			seen.service = append(seen.service, candidate{name: t.host + ":" + t.port, inDNS: inDNS})
		}
		if err != nil || len(targets) > 0 || c.serviceOnly || len(seen.local) > 0 {
			return seen, err
		}
	}
	if strings.Contains(c.name, ".") { // a name in proxy labels, unless an upstream answers or fails
		targets, _ := c.targets(e, c.name)
		for _, t := range targets {
			if strings.HasSuffix(t.host, "."+c.domain) {
				seen.service = append(seen.service, candidate{name: t.host + ":" + t.port})
			}
		}
	}
	return seen, nil
}

// dnsFaults says why DNS does not have a container. Other hosts may have one of the same name.
func (c *waitCommand) dnsFaults(e *cli.Env, container localContainer) ([]string, error) {
	if container.state != "running" {
		return container.whyStopped(), nil
	}
	name := container.name + ".container." + c.domain
	targets, err := c.targets(e, name)
	if err != nil {
		return nil, err
	}
	for _, t := range targets {
		for _, recordType := range []string{"A", "AAAA"} {
			records, err := c.records(e, t.host, recordType)
			if err != nil {
				return nil, err
			}
			if slices.ContainsFunc(records, func(r berth.DNSRecord) bool {
				ip, err := netip.ParseAddr(r.Data)
				return err == nil && (sockets.IsHost(ip) || slices.Contains(container.addrs, ip))
			}) {
				return nil, nil
			}
		}
	}
	return []string{name + " has no address of this host or of the container"}, nil
}

// findDomain reads the catalog's domain off the servers' records, which have a short name:
// NODE.node.DATACENTER.DOMAIN.
func (c *waitCommand) findDomain(e *cli.Env) error {
	targets, err := c.targets(e, berth.ConsulServiceName)
	if err == nil && len(targets) == 0 { // that name is also the default domain
		targets, err = c.targets(e, berth.ConsulServiceName+".service."+cmp.Or(c.domain, "consul"))
	}
	if err != nil {
		return err
	}
	var local, domain string
	if len(targets) > 0 {
		_, local, _ = strings.Cut(targets[0].host, ".node.")
		_, domain, _ = strings.Cut(local, ".")
	}
	c.domain = cmp.Or(c.domain, domain, "consul")
	if c.localDomain = c.domain; c.domain == domain {
		c.localDomain = local
	}
	return nil
}

// srvTarget is where an SRV record points.
type srvTarget struct{ host, port string }

func (c *waitCommand) targets(e *cli.Env, name string) (list []srvTarget, err error) {
	records, err := c.records(e, name, "SRV")
	for _, r := range records {
		if f := strings.Fields(r.Data); r.Type == "SRV" && len(f) == 4 { // priority, weight, port, host
			list = append(list, srvTarget{strings.TrimSuffix(f[3], "."), f[2]})
		}
	}
	return list, err
}

func (c *waitCommand) records(e *cli.Env, name, recordType string) ([]berth.DNSRecord, error) {
	name, types, err := question([]string{name, recordType})
	if err != nil {
		return nil, err
	}
	r, err := c.dns.askServer(e.Ctx, e, c.dns.addr, name, types[0])
	if err != nil {
		return nil, fmt.Errorf("ACLs refuse the request, and DNS at %s does not answer: "+
			"give a token by -token, or the address of DNS by -dns-addr: %w", c.dns.addr, err)
	}
	return r.Answers, nil
}
