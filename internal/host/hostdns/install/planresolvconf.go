package install

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/record"
)

// extendedFiles are the administrator's, to which an installation appends.
var extendedFiles = []string{
	hostdns.ResolvconfDefaults, hostdns.ResolvconfHead, hostdns.ResolvconfTail, hostdns.OpenresolvConf, hostdns.UdhcpcConf,
}

// resolvconf makes resolvconf write berth's address into resolv.conf, as the first one since it is on the loopback.
func (p *plan) resolvconf() error {
	o := p.o
	if !o.Address.Addr().IsLoopback() {
		return fmt.Errorf("%w: mode resolvconf needs a loopback address: resolvconf cuts its list only behind one", hostdns.ErrUsage)
	}
	p.keepUpstreams("", p.f.Conf)
	if !p.h.Exists(hostdns.ListRecords) {
		return errors.Join(p.write(hostdns.OpenresolvHook, openresolvHook, hostfile.ModeScript), p.openresolv())
	}
	own, err := p.ownRecord()
	if err != nil {
		return err
	}
	if o.Fallback {
		if err := p.extend(hostdns.ResolvconfDefaults, "TRUNCATE_NAMESERVER_LIST_AFTER_LOOPBACK_ADDRESS=n\n"); err != nil {
			return err
		}
	}
	if o.listsOwnAddr() { // in the record it would be cut off
		if err := p.extend(hostdns.ResolvconfTail, "nameserver "+hostdns.OwnAddr.String()+"\n"); err != nil {
			return err
		}
	}
	// The tailnet's names fail while tailscaled reads the records again.
	known := p.f.old.Wrote(hostdns.ResolvconfHead) && p.f.old.Phase == record.PhaseInstalled &&
		!slices.Contains(p.pendingFiles(), hostdns.UpdateDir+"/berth")
	add := record.Change{Step: record.AddResolvconfRecord, Stdin: own, Spared: known}
	add.Lenient = !togglesTailscale(p.h, add) // that failure would leave a loop
	p.changes = append(p.changes, add)
	p.run(record.UpdateResolvconf) // a record that is there already causes no update
	p.lenient()
	if o.Search == hostdns.Last {
		p.aside("resolvconf orders search domains by /etc/resolvconf/interface-order, where lo.* comes first")
	}
	return nil
}

// ownRecord returns berth's record for Debian's resolvconf, and plans the hooks. tailscaled queries the servers of all
// records at once. So beside it, berth is named in the head of resolv.conf instead, and forwards to tailscaled.
func (p *plan) ownRecord() (own string, err error) {
	server := "nameserver " + p.o.Address.Addr().String() + "\n"
	if p.o.Search != hostdns.None {
		own = "search " + p.o.searchDomain() + "\n"
	}
	stopped := p.f.old.Wrote(hostdns.ResolvconfHead) && p.h.Runner().Has("tailscale")
	if !p.h.Exists(hostdns.TailscaleRecord) && !stopped || p.o.heldBehind != "" {
		own = server + own
		return own, p.write(hostdns.UpdateDir+"/berth", resolvconfHook(own), hostfile.ModeScript)
	}
	if p.f.old.Wrote(hostdns.UpdateDir + "/berth") { // tailscaled may still forward to berth, so the hook chooses
		p.upstreams = hostfile.Entry{}
	}
	p.aside("berth is the first server and forwards to Tailscale, whose accept-dns is turned off and on again if its settings change")
	if names := servedThroughTailscale(p.h, p.f.old); names != "" {
		p.note("these containers query Tailscale, and resolve no services until you restart them: " + names)
	}
	return own, errors.Join(
		p.write(hostdns.ResolvconfLastHook, lastHook(p.o), hostfile.ModeScript),
		p.write(hostdns.UpdateDir+"/berth", tailnetHook(own), hostfile.ModeScript),
		p.extend(hostdns.ResolvconfHead, server))
}

// lenient ignores the status of the last program, since resolvconf fails when any hook does, such as that of an unbound
// that is not running. The test after the installation decides.
func (p *plan) lenient() { p.changes[len(p.changes)-1].Lenient = true }

// extend plans to append text to a configuration file.
func (p *plan) extend(name, text string) error {
	before, err := withoutInstallation(p.h, p.f.old, name)
	if err != nil {
		return err
	}
	present := string(before.Data)
	if present != "" && !strings.HasSuffix(present, "\n") {
		present += "\n"
	}
	return p.write(name, present+"# Written by `berth host install`.\n"+text, hostfile.ModeFile)
}

// openresolv appends to the configuration of openresolv, where the last value of a variable counts.
func (p *plan) openresolv() error {
	text, domain := "name_servers="+p.o.Address.Addr().String()+"\n", p.o.searchDomain()
	switch p.o.Search {
	case hostdns.First:
		text += "search_domains=\"" + domain + " $search_domains\"\n"
	case hostdns.Last:
		text += "search_domains_append=\"$search_domains_append " + domain + "\"\n"
	}
	if p.o.Fallback {
		text += hostdns.OpenresolvKeepsServers
	}
	if p.o.listsOwnAddr() { // behind a local server, only local ones are listed
		text += "name_servers=\"$name_servers " + hostdns.OwnAddr.String() + "\"\nlocal_nameservers=\"127.* ::1 " + hostdns.OwnAddr.String() + "\"\n"
	}
	err := p.extend(hostdns.OpenresolvConf, text)
	p.run(record.UpdateResolvconf)
	p.lenient()
	return err
}
