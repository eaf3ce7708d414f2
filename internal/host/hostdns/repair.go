package hostdns

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// An installation over an earlier one is planned like a first one, for the host as it would be without berth. It is applied
// without an uninstall in between, so that no lookup fails.

// choices are the options that the files of an installation do not show. A later one keeps them.
type choices struct {
	Search   string     `json:"search"`
	Fallback bool       `json:"fallback,omitempty"`
	Alone    bool       `json:"no_fallback,omitempty"`
	NoDocker bool       `json:"no_docker,omitempty"`
	Bridge   netip.Addr `json:"docker_address,omitzero"`
}

// inherit takes what the user has left open from an earlier installation.
func (o *Options) inherit(h *Host, r *record, f *facts) {
	old := r.Choices
	if old == nil {
		old = h.guessChoices(r, f)
	}
	if cmp.Or(o.Mode, Auto) == Auto {
		o.Mode = r.modeNow(f)
	}
	if at, err := netip.ParseAddrPort(r.Address); err == nil && !o.Address.IsValid() {
		if o.Address = at; o.Mode != Resolved { // no other mode has room for a port
			o.Address = netip.AddrPortFrom(at.Addr(), 0)
		}
	}
	o.Domain, o.TestName = cmp.Or(o.Domain, r.Domain), cmp.Or(o.TestName, r.TestName)
	o.Search, o.Bridge = cmp.Or(o.Search, old.Search), cmp.Or(o.Bridge, old.Bridge)
	o.Link = o.Link || o.Mode == Resolved && r.changes(linkUnit)
	if !o.Fallback && !o.Alone {
		o.Fallback, o.Alone = old.Fallback, old.Alone
	}
	if !o.Docker && !o.NoDocker {
		o.NoDocker = old.NoDocker
	}
}

// modeNow is the record's mode, unless another program has taken resolv.conf over.
func (r *record) modeNow(f *facts) string {
	if r.Mode == Docker || r.leadsToBerth(f.stub) || r.Mode == NetworkManager && f.owner == ResolvConfFile {
		return r.Mode
	}
	return f.owner
}

func (r *record) leadsToBerth(s stub) bool {
	return slices.ContainsFunc(s.servers, r.isBerth) || r.Mode == Resolved && slices.Contains(s.servers, stubListener)
}

// isBerth reports whether the installation has berth at ip.
func (r *record) isBerth(ip netip.Addr) bool {
	at, _ := netip.ParseAddrPort(r.Address)
	return ip == at.Addr() || ip == OwnAddr && r.changes(standbyUnit)
}

// guessChoices reads them from what a release up to 0.3.0 has written. Its --fallback was the default, and so no choice.
func (h *Host) guessChoices(r *record, f *facts) *choices {
	var text string
	for _, c := range r.Changes {
		text += string(c.After.Data) + c.Stdin
	}
	own := func(domain string) bool { return len(withoutOwn([]string{domain}, r.Domain)) == 0 }
	written := parseStub(r.change(resolvConf).After.Data)
	c := &choices{Search: First}
	switch {
	case r.Mode == Docker:
	case !strings.Contains(text, searchDomain(r.Domain)) && !strings.Contains(text, formerSearchDomain(r.Domain)):
		c.Search = None
	case strings.Contains(text, searchLastComment), strings.Contains(text, "search_domains_append=\"$"),
		slices.IndexFunc(written.search, own) > 0:
		c.Search = Last
	}
	c.Alone = len(written.servers) == 1 && len(h.stubOf(r.change(resolvConf).Before).servers) > 0 ||
		r.Mode == ResolvConf && !r.changes(resolvconfDefaults) && !strings.Contains(text, openresolvKeepsServers)
	var ip netip.Addr
	if servers := h.installedDockerServers(r); len(servers) == 1 {
		ip, _ = netip.ParseAddr(servers[0])
	}
	c.NoDocker = f.docker0.IsValid() && !r.changes(daemonJSON) && !h.hasAddr(ip)
	if ip != f.docker0 && h.hasAddr(ip) {
		c.Bridge = ip
	}
	return c
}

// change returns the change of a file, or a zero one. r may be nil.
func (r *record) change(path string) change {
	if r != nil {
		if i := slices.IndexFunc(r.Changes, func(c change) bool { return c.Path == path }); i >= 0 {
			return r.Changes[i]
		}
	}
	return change{}
}

// original returns a file as it would be without the installation r, which may be nil: with what others have changed since.
func (h *Host) original(r *record, name string) (entry, error) {
	now, err := readEntry(h.path(name))
	c := r.change(name)
	switch {
	case err != nil || c.Path == "":
		return now, err
	case now.same(c.After), now.same(c.Before), now.Kind == absent && name == resolvConf:
		return c.Before, nil
	case now.Kind != plain:
	case len(c.Pointers) > 0:
		if data, _, err := revert(now.Data, c.Pointers); err == nil { // the plan reports a broken file
			now.Data = data
		}
	case name == resolvConf:
		if s := parseStub(now.Data); r.leadsToBerth(s) || bytes.Contains(now.Data, []byte(strings.TrimSuffix(marker, "."))) {
			now.Data = h.withoutBerth(r, s).text()
		}
	case slices.Contains(extendedFiles, name):
		_, block, _ := bytes.Cut(c.After.Data, []byte(marker))
		now.Data = bytes.Replace(now.Data, append([]byte(marker), block...), nil, 1)
	default:
		return c.Before, nil // the whole file is berth's
	}
	return now, nil
}

// withoutBerth takes berth's settings out of a resolv.conf that somebody has edited, and puts back those that they replaced.
func (h *Host) withoutBerth(r *record, edited stub) stub {
	c := r.change(resolvConf)
	written, before := parseStub(c.After.Data), h.stubOf(c.Before)
	s := edited
	s.search = withoutOwn(s.search, r.Domain)
	if slices.Equal(s.options, written.options) {
		s.options = before.options
	}
	s.servers = slices.DeleteFunc(slices.Clone(s.servers), r.isBerth)
	switch {
	case !r.corrected(edited):
		s.servers = before.servers
	case r.leadsToBerth(edited): // the editor has seen neither the upstreams, nor any reason to name those that work
		hidden := slices.DeleteFunc(h.savedUpstreams().servers, func(ip netip.Addr) bool {
			return slices.Contains(written.servers, ip) || slices.Contains(s.servers, ip) || !h.responds(ip)
		})
		s.servers = slices.Insert(s.servers, max(0, slices.IndexFunc(edited.servers, r.isBerth)), hidden...) // in berth's place
	}
	return s
}

// corrected reports whether a resolv.conf has servers besides berth, and others than the installation wrote.
func (r *record) corrected(now stub) bool {
	others := func(s stub) []netip.Addr { return slices.DeleteFunc(slices.Clone(s.servers), r.isBerth) }
	return len(others(now)) > 0 && !slices.Equal(others(now), others(parseStub(r.change(resolvConf).After.Data)))
}

func (h *Host) responds(server netip.Addr) bool {
	if h.Root != "" && !server.IsLoopback() { // another root's servers are not on this host's network
		return false
	}
	_, err := ask(context.Background(), "udp", netip.AddrPortFrom(server, h.port()), "example.com")
	return err == nil
}

// stubOf reads what an entry for resolv.conf has, or leads to.
func (h *Host) stubOf(e entry) stub {
	switch {
	case e.Kind != symlink:
		return parseStub(e.Data)
	case strings.HasPrefix(e.Target, "/"):
		return readStub(h.follow(e.Target))
	}
	return readStub(h.follow("/etc/" + e.Target))
}

func (h *Host) savedUpstreams() stub { return readStub(h.follow(h.upstreamsPath())) }

// beneath returns the facts as they would be without the installation r.
func (h *Host) beneath(r *record, now *facts) (*facts, error) {
	f := *now
	f.old, f.connected = r, r.Mode == Docker || r.leadsToBerth(now.stub)
	var err error
	if f.entry, err = h.original(r, resolvConf); err != nil {
		return nil, err
	}
	f.stub = h.stubOf(f.entry)
	f.stub.servers = slices.DeleteFunc(f.stub.servers, func(ip netip.Addr) bool { return r.Mode != Docker && r.isBerth(ip) })
	f.sameServers = r.changes(resolvConf) && !r.corrected(now.stub) || r.Mode == ResolvConf && f.connected
	return &f, nil
}

// retired are the changes of the earlier installation that the plan lacks.
func (p *plan) retired() *record {
	out := new(record)
	if old := p.f.old; old != nil {
		*out = *old
		out.Changes = without(old.Changes, p.changes)
	}
	return out
}

// without returns those of list for whose file or inverse command others has no change.
func without(list, others []change) []change {
	return slices.DeleteFunc(slices.Clone(list), func(c change) bool {
		return c.Path == "" && c.Undo == nil ||
			slices.ContainsFunc(others, func(o change) bool { return o.Path == c.Path && slices.Equal(o.Undo, c.Undo) })
	})
}

// pending reports whether a file is not yet as a change wants it.
func (h *Host) pending(c change) bool {
	now, err := readEntry(h.path(c.Path))
	return c.Path != "" && (err != nil || !now.same(c.After))
}

// inPlace reports whether the earlier installation is what the plan would make, and all of it works.
func (p *plan) inPlace() bool {
	h, old := p.h, p.f.old
	_, err := readRecord(h.path(stateFile))
	intact := err == nil || errors.Is(err, fs.ErrPermission) // else old is its copy
	return old != nil && intact && old.Phase != phaseApplying && old.Mode == p.o.Mode && p.f.connected &&
		len(p.retired().Changes) == 0 && !slices.ContainsFunc(p.changes, h.pending) && !p.newUpstreams() &&
		len(h.differences(old)) == 0 && (old.Choices == nil || *old.Choices == p.o.asked) &&
		(!p.o.Link || slices.Contains(h.addrs(), Address{linkName, linkAddr})) &&
		(p.o.unit == nil || h.hasOwnAddr() && h.standbyRuns(old))
}

// newUpstreams reports whether the plan replaces those of an earlier installation.
func (p *plan) newUpstreams() bool {
	return p.f.old != nil && p.upstreams.Kind != "" && p.h.pending(change{Path: upstreamsFile, After: p.upstreams})
}

// checkpoint returns a function that goes back to the earlier installation, with its files as they are now.
func (p *plan) checkpoint() (rollBack func(cause error) error, err error) {
	h, old := p.h, p.f.old
	back := &plan{h: h, f: p.f}
	if back.upstreams, err = readEntry(h.path(h.upstreamsPath())); err != nil {
		return nil, err
	}
	for _, c := range (&record{Changes: slices.Concat(p.changes, p.retired().Changes)}).files() {
		now, err := readEntry(h.path(c.Path))
		if err != nil {
			return nil, err
		}
		back.changes = append(back.changes, change{Path: c.Path, After: now})
	}
	back.changes = append(back.changes, slices.DeleteFunc(slices.Clone(old.Changes), func(c change) bool { return c.Path != "" })...)
	return func(cause error) error {
		_, _ = fmt.Fprintf(h.details(), "Rolling back: %v\n", cause)
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		err := back.change(ctx)
		(&removal{h: h, r: &record{Changes: without(p.changes, old.Changes)}}).commands(ctx)
		if err = errors.Join(err, h.save(old)); err != nil {
			return fmt.Errorf("%w, and rolling back is not complete: %w", cause, err)
		}
		return fmt.Errorf("%w; %w, the earlier installation stays", cause, errRolledBack)
	}, nil
}

// facts describe the host as it would be without berth.
type facts struct {
	hostFacts
	old         *record // nil: berth is not installed
	connected   bool    // the host's queries reach berth
	sameServers bool    // nobody has named other servers since
}
