package install

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
)

const linkUnitHead = hostdns.Marker + `
[Unit]
Description=The link on which systemd-resolved queries berth
After=systemd-resolved.service dbus.socket
Before=nss-lookup.target docker.service
StartLimitIntervalSec=0

[Service]
Type=oneshot
`

// link makes an interface on which resolved asks berth, for berth's domain only. berth then needs no upstreams file: it
// forwards to resolved, as before the installation.
func (p *plan) link(server string, domains []string) error {
	steps := []record.Change{
		{Step: record.AddLink, Args: []string{"veth", "peer", "name", hostdns.LinkPeer}}, // dummy may be missing
		{Step: record.AddressLink}, {Step: record.RaiseLinkPeer}, {Step: record.RaiseLink},
		{Step: record.LinkNoTLS}, {Step: record.LinkNoDNSSEC}, {Step: record.LinkNoLLMNR},
		// A link with a routing domain gets no other names, so this comes before the server.
		{Step: record.LinkDomains, Args: domains},
		{Step: record.LinkServer, Args: []string{server}},
	}
	p.changes = append(p.changes, steps...)
	unit := linkUnitHead
	for _, c := range steps {
		prefix := ""
		if c.Step == record.AddLink { // fails at a restart of resolved, when the link exists
			prefix = "-"
		}
		unit += "ExecStart=" + prefix + strings.Join(c.Do(), " ") + "\n"
	}
	if err := p.write(hostdns.LinkUnit, unit, hostfile.ModeFile); err != nil {
		return err
	}
	err := p.write(hostdns.LinkDropIn, hostdns.Marker+"\n[Unit]\nWants=berth-link.service\n", hostfile.ModeFile)
	p.run(record.ReloadSystemd)
	p.lenient()
	p.aside("resolved searches domains in the order of its links: those of links made earlier come first")
	return err
}

// keepTLS chooses a link if resolved encrypts queries, and refuses the modes that would bypass it.
func (p *plan) keepTLS() error {
	if p.o.Mode == hostdns.Docker || p.o.Mode != hostdns.Resolved && !slices.Contains(p.f.Conf.Servers, hostdns.StubListener) {
		return nil
	}
	setting := probe.DNSOverTLS(context.Background(), p.h)
	switch {
	case setting == "":
	case p.o.Mode != hostdns.Resolved:
		return fmt.Errorf("systemd-resolved has %s, and in mode %s this host's queries would leave in clear text: "+
			"use --mode resolved, which keeps them encrypted", setting, p.o.Mode)
	default:
		p.o.Link = true
		p.aside("systemd-resolved has " + setting + ", which stays: it asks berth on the link " + hostdns.LinkName +
			", and only for " + p.o.Domain)
		if servers := probe.Recursors(context.Background(), p.h); servers != "" && p.o.Docker {
			p.note(ClearTextRecursors(servers))
		}
	}
	return nil
}

func ClearTextRecursors(servers string) string {
	return "berth forwards the queries of containers to its recursors (" + servers + ") in clear text; " +
		"without recursors they go through systemd-resolved"
}
