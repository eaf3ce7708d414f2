package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/internal/text/spelling"
	"berth/store/consensus"
	"berth/store/member"
)

// removedHost is the subject of one removal.
type removedHost struct {
	removal.Plan
	srv        *server
	deregister func(context.Context, *berth.Deregistration) error

	remote    bool     // it is of another datacenter
	certified bool     // the cluster has host certificates
	ids       []string // under which this datacenter's raft may have it
	steps     []removalStep
}

// planRemoval changes nothing.
func (s *Store) planRemoval(ctx context.Context, datacenter, node string) (*removedHost, error) {
	if s.absence != "" {
		return nil, berth.Invalid(s.absence.finding().String())
	}
	srv, ok := s.role.(*server)
	if !ok {
		return nil, berth.Invalid("this host is a client: run the command on " + livingServers(s.servers(), node))
	}
	h := &removedHost{srv: srv, deregister: s.Deregister, certified: s.certs.roster() != nil}
	h.Node, h.Datacenter = node, cmp.Or(strings.ToLower(datacenter), s.cfg.Datacenter)
	h.remote = h.Datacenter != s.cfg.Datacenter
	if s.leader() == "" {
		return nil, berth.Invalid("a removal needs a quorum. " + s.whyNoLeader())
	}
	for _, check := range []func(context.Context) error{h.checkRemote, h.identify, h.checkQuorum, h.checkPrimary} {
		if err := check(ctx); err != nil {
			return nil, err
		}
	}
	h.chooseSteps()
	h.findLastInstances()
	h.noteSecrets()
	if h.certified && h.replacesAuthority() {
		h.note("Afterwards take %s.", hostcert.NewBackup)
	}
	return h, nil
}

// replacesAuthority tries the revocation on a copy of the roster.
func (h *removedHost) replacesAuthority() bool {
	edit := rosterEdit{Revoke: &hostcert.Identity{Node: h.Node, Datacenter: h.Datacenter}}
	after, _ := h.srv.certs.roster().Edit(edit.apply) // a revocation does not fail
	return after.Exposed
}

// livingServers completes "run the command on".
func livingServers(all datacenter, except string) string {
	if names := all.aliveExcept(except); len(names) > 0 {
		return "a server that stays: " + problems.Names(names)
	}
	return "a server that stays"
}

func (d datacenter) aliveExcept(node string) []string {
	names := plain.Each(d.alive(), func(srv member.Server) string { return srv.Name })
	return slices.DeleteFunc(names, func(name string) bool { return strings.EqualFold(name, node) })
}

func (h *removedHost) note(format string, args ...any) {
	h.Notes = append(h.Notes, fmt.Sprintf(format, args...))
}

func (h *removedHost) wanName() string { return h.Node + "." + h.Datacenter }

func (h *removedHost) member() (berth.Member, bool) {
	if h.remote {
		return memberNamed(h.srv.Members(true), h.wanName())
	}
	return memberNamed(h.srv.Members(false), h.Node)
}

func (h *removedHost) alive() bool {
	m, _ := h.member()
	return takesPart(m.Status)
}

func takesPart(s berth.MemberStatus) bool { return s == berth.MemberAlive || s == berth.MemberLeaving }

// peers returns the host's entries in raft.
func (h *removedHost) peers() []consensus.Server {
	all, _ := h.srv.raft.Servers()
	return slices.DeleteFunc(all, func(p consensus.Server) bool { return !slices.Contains(h.ids, p.ID) })
}

// knownHosts lists what the roster, gossip and the catalog know. A host appears once for each of them.
func (s *server) knownHosts() (all []hostcert.Host) {
	if r := s.certs.roster(); r != nil {
		all = slices.Clone(r.Hosts)
	}
	add := func(node, datacenter, id string, server bool) {
		who := hostcert.Identity{Node: node, Datacenter: datacenter, Server: server}
		all = append(all, hostcert.Host{Identity: who, NodeID: id})
	}
	for _, m := range s.Members(false) {
		add(m.Name, s.cfg.Datacenter, m.Tags["id"], m.Tags["role"] == member.RoleServer)
	}
	for _, srv := range member.Servers(s.Members(true)) {
		add(srv.Name, srv.Datacenter, srv.ID, true)
	}
	catalog := s.state().Read()
	_, nodes := catalog.Nodes(nil)
	for _, n := range nodes {
		if catalog.Check(n.Name, berth.NodeHealthCheckID) != nil {
			add(n.Name, s.cfg.Datacenter, n.ID, catalog.Instance(n.Name, berth.ConsulServiceID) != nil)
		}
	}
	return all
}

func (h *removedHost) identify(context.Context) error {
	present := h.srv.knownHosts()
	known, found := present, false
	if h.certified { // for a removal that was interrupted
		known = slices.Concat(h.srv.certs.roster().Revoked, present)
	}
	for _, host := range known {
		if !host.Is(h.Datacenter, h.Node) {
			continue
		}
		found, h.Node, h.Server = true, host.Node, h.Server || host.Server || host.WasServer
		// A host may claim another server's ID, and a renamed server has taken its ID along.
		taken := slices.ContainsFunc(present, func(other hostcert.Host) bool {
			return other.Server && other.NodeID == host.NodeID && !other.Is(h.Datacenter, h.Node) &&
				(other.Key != "" || !h.certified)
		})
		if !h.remote && host.NodeID != "" && !taken && !slices.Contains(h.ids, host.NodeID) {
			h.ids = append(h.ids, host.NodeID)
		}
	}
	if !found {
		return &berth.InvalidError{Status: http.StatusNotFound,
			Text: fmt.Sprintf("datacenter %s has no host %q: %s", h.Datacenter, h.Node, h.hint(present))}
	}
	h.Status = "gone"
	if m, ok := h.member(); ok {
		h.Status = m.Status.String()
	}
	return nil
}

// hint suggests what the operator may have meant.
func (h *removedHost) hint(known []hostcert.Host) string {
	if !h.remote && h.srv.state().Read().NodeNamed(h.Node) != nil {
		return "that node has no agent, so remove it with PUT /v1/catalog/deregister"
	}
	var near []string
	for _, host := range known {
		meant := plain.Operand(host.Node)
		if host.Datacenter != h.Datacenter {
			meant = "-datacenter " + plain.Operand(host.Datacenter) + " " + meant
		}
		typed := strings.TrimSuffix(strings.ToLower(h.Node), "."+host.Datacenter)
		if host.Datacenter != h.Datacenter && strings.EqualFold(typed, host.Node) {
			return h.whereToRemove(host)
		}
		if spelling.Distance(typed, strings.ToLower(host.Node)) <= max(1, len(typed)/3) {
			near = append(near, meant)
		}
	}
	if len(near) == 0 {
		return "see `berth members`"
	}
	slices.Sort(near)
	return "did you mean " + problems.Names(slices.Compact(near)) + "?"
}

// whereToRemove is the hint for a host of another datacenter than the given one.
func (h *removedHost) whereToRemove(host hostcert.Host) string {
	dc, node := plain.Operand(host.Datacenter), plain.Operand(host.Node)
	servers := h.srv.federation()[host.Datacenter]
	if host.Datacenter == h.srv.cfg.Datacenter || len(servers.aliveExcept(host.Node)) == 0 {
		return fmt.Sprintf("did you mean -datacenter %s %s?", dc, node)
	}
	return fmt.Sprintf("it is in %s, so run `berth remove %s` there, on %s", dc, node, livingServers(servers, host.Node))
}

// checkRemote leaves a host to its own datacenter's servers while there are any: only they know its raft and catalog.
func (h *removedHost) checkRemote(context.Context) error {
	if !h.remote {
		return nil
	}
	if dc := h.srv.federation()[h.Datacenter]; len(dc.aliveExcept(h.Node)) > 0 {
		return berth.Invalid("run the command in " + h.Datacenter + ", on " + livingServers(dc, h.Node))
	}
	if h.Datacenter == h.srv.cfg.ACL.Primary {
		return berth.Invalid(h.Datacenter + " is the primary datacenter, which the others need: " +
			"add or start another server there, and run the command on it")
	}
	var rest []string
	for _, host := range h.srv.knownHosts() {
		if host.Datacenter == h.Datacenter && !host.Is(h.Datacenter, h.Node) && !slices.Contains(rest, host.Node) {
			rest = append(rest, host.Node)
		}
	}
	h.note("No other server of %s responds, so this retires that datacenter, with its services and keys.", h.Datacenter)
	if len(rest) > 0 {
		h.note("Remove its other hosts too (%s), starting with: %s", problems.Names(rest), h.command(rest[0]))
	}
	failovers := h.srv.state().View().Failovers()
	for _, service := range slices.Sorted(maps.Keys(failovers)) {
		if slices.Contains(failovers[service], h.Datacenter) {
			h.note("%s fails over to %s. Set its list again with `berth failover`, or run: berth failover -remove %s",
				service, h.Datacenter, plain.Operand(service))
		}
	}
	return nil
}

// checkQuorum asks the servers themselves, because gossip needs seconds to notice a failure.
func (h *removedHost) checkQuorum(ctx context.Context) error {
	s := h.srv
	self := !h.remote && strings.EqualFold(h.Node, s.cfg.NodeName)
	if !self && !slices.ContainsFunc(h.peers(), func(p consensus.Server) bool { return p.Voter }) {
		return nil
	}
	peers, _, _ := operations{s}.RaftConfiguration(ctx) // it does not fail
	var voters, silent []string
	for _, p := range peers {
		if p.Voter && !slices.Contains(h.ids, p.ID) {
			if voters = append(voters, p.Node); p.LastIndex == 0 {
				silent = append(silent, p.Node)
			}
		}
	}
	only := h.Node + " is the only voting server of " + h.Datacenter +
		": first add another with `berth init -join TOKEN -server`"
	switch {
	case len(voters) == 0 && h.Datacenter != s.cfg.ACL.Primary:
		return berth.Invalid(fmt.Sprintf("%s. To retire the datacenter, run in %s: %s",
			only, s.cfg.ACL.Primary, removeCommand(h.Datacenter, h.Node)))
	case len(voters) == 0:
		return berth.Invalid(only)
	case len(voters)-len(silent) <= len(voters)/2:
		return berth.Invalid(fmt.Sprintf("that would break the quorum, with %d of the %d other voters responding: "+
			"first start or remove %s", len(voters)-len(silent), len(voters), problems.Names(silent)))
	case self:
		return berth.Invalid(h.Node + " is this host: run the command on " + livingServers(s.servers(), h.Node))
	case len(voters) == 2:
		h.note("Two servers remain, which have no failure tolerance: add a third.")
	}
	return nil
}

// checkPrimary keeps a removal from stopping halfway: certificates and global tokens end in the primary datacenter.
func (h *removedHost) checkPrimary(ctx context.Context) (err error) {
	switch s := h.srv; {
	case h.certified && s.certs.roster().Converting:
		return berth.Invalid("the conversion to host certificates is not finished: run `berth operator certificates " +
			"enable` first, after `berth force-leave -prune " + plain.Operand(h.Node) + "` if that host is dead")
	case h.certified:
		err = s.editRoster(ctx, rosterEdit{})
	case !s.inPrimary() && s.state().Read().ACLSettings().Mode != "":
		_, err = s.sharedACL(ctx, 0)
	}
	if err != nil {
		return berth.Rejected(fmt.Sprintf("nothing was changed, because the primary datacenter does not respond (%v): "+
			"try again when it does", err))
	}
	return nil
}

func (h *removedHost) findLastInstances() {
	catalog := h.srv.state().Read()
	node := catalog.NodeNamed(h.Node)
	if node == nil || h.remote {
		return
	}
	for _, instance := range node.Services {
		_, all := catalog.Service(nil, instance.Name)
		if !slices.ContainsFunc(all, func(e *berth.HealthEntry) bool { return e.Node.Name != node.Node.Name }) {
			h.LastInstances = append(h.LastInstances, instance.Name)
		}
	}
	slices.Sort(h.LastInstances)
	h.LastInstances = slices.Compact(h.LastInstances)
}

// mayRotateKeyring decides for a cluster without host certificates, in which an agent that misses a key is locked out.
func (h *removedHost) mayRotateKeyring() bool {
	const remedy = "After `berth operator certificates enable`, a removal shuts a host out for certain."
	s := h.srv
	if s.cfg.TLS != nil {
		h.note("berth cannot revoke the certificate that you have issued to %s.", h.Node)
	}
	if !s.lan.Encrypted() {
		h.note("This cluster has no gossip key, so any host can join it. Set encrypt. %s", remedy)
		return false
	}
	off := slices.DeleteFunc(s.census().Down, func(n string) bool { return !h.remote && strings.EqualFold(n, h.Node) })
	for _, m := range slices.Concat(s.Members(false), s.Members(true)) {
		name := strings.TrimSuffix(m.Name, "."+s.cfg.Datacenter)
		removed := m.Name == h.wanName() || !h.remote && m.Name == h.Node
		if m.Status != berth.MemberAlive && !removed && !slices.Contains(off, name) { // a stopped client has left
			off = append(off, name)
		}
	}
	staying := slices.DeleteFunc(s.datacenters()[1:], func(dc string) bool { return dc == h.Datacenter })
	var why string
	switch {
	case len(off) > 0:
		why = "members that are off would miss a new one (" + problems.Names(off) + ")"
	case len(staying) > 0:
		why = "this server cannot see whether all hosts of " + problems.Names(staying) + " run"
	case s.cfg.Gossip.NoKeyringFile || s.dir.path == "":
		why = "agents without a keyring file would forget a new one"
	default:
		h.note("The new gossip key travels under the old one, which %s has. Hosts that start empty need it in "+
			"encrypt: see `berth keyring -list`. %s", h.Node, remedy)
		return true
	}
	h.note("%s keeps a valid gossip key, and can join again: %s. Change the key with `berth keyring` while all "+
		"other hosts run. %s", h.Node, why, remedy)
	return false
}

// noteSecrets names what the host may know, and what only the operator can decide to revoke.
func (h *removedHost) noteSecrets() {
	now := h.srv.state().Read()
	if h.Server && now.ACLSettings().Mode != "" {
		h.note("As a server, %s knew all other ACL tokens. If you do not trust it or its disk, replace them: "+
			"see `berth acl token list`.", h.Node)
	}
	_, tokens := now.ACLTokens(nil, h.srv.clock.now())
	for _, t := range tokens {
		if jointoken.Is(t.Description, t.Local, t.Expires != 0) {
			h.note("A valid join token could let %s back in. To revoke it: berth join-token revoke %s",
				h.Node, t.AccessorID)
		}
	}
}
