package decommission

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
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
	"berth/store/internal/membership"
	"berth/store/internal/roster"
	"berth/store/member"
)

// Removal is the removal of one host, of several clients, or of a datacenter.
type Removal struct {
	removal.Plan
	log *slog.Logger
	cfg Config

	several   bool                          // Hosts has clients, and Node is empty
	remote    bool                          // it is of another datacenter
	certified bool                          // the cluster has host certificates
	ids       []string                      // under which this datacenter's raft may have it
	steps     []func(context.Context) error // for each of Steps
}

// Plan says what a removal would do, or why it would refuse, and changes nothing. datacenter may be "" for this one.
func Plan(ctx context.Context, cfg Config, datacenter, node string) (*Removal, error) {
	h := newRemoval(cfg, datacenter, node)
	checks := []func(context.Context) error{h.checkRemote, h.identify, h.checkQuorum, h.checkPrimary}
	if h.whole() {
		checks = []func(context.Context) error{h.checkLost, h.identifyAll, h.checkPrimary}
	}
	for _, check := range checks {
		if err := check(ctx); err != nil {
			return nil, err
		}
	}
	h.chooseSteps()
	h.noteEffects()
	return h, nil
}

func newRemoval(cfg Config, datacenter, node string) *Removal {
	h := &Removal{log: cfg.Logger, cfg: cfg, certified: cfg.Credentials.Roster() != nil}
	h.Node, h.Datacenter = node, cmp.Or(strings.ToLower(datacenter), cfg.Self.Datacenter)
	h.remote = h.Datacenter != cfg.Self.Datacenter
	return h
}

func (h *Removal) noteEffects() {
	h.findLastInstances()
	h.noteSecrets()
	if h.certified && h.replacesAuthority() {
		h.note("Afterwards take %s.", hostcert.NewBackup)
	}
	for _, node := range h.nodes() {
		if loss := h.cfg.Forks.Loss(node); loss != "" && !h.remote { // last, so that it stands next to the question
			h.note("%s", loss)
		}
	}
}

// replacesAuthority tries the revocation on a copy of the roster.
func (h *Removal) replacesAuthority() bool {
	after, _ := h.cfg.Credentials.Roster().Edit(func(r *hostcert.Roster) error {
		for _, node := range h.nodes() {
			r.Revoke(h.Datacenter, node)
		}
		return nil
	})
	return after.Exposed
}

// LivingServers names the servers that stay, and so completes "run the command on".
func LivingServers(all membership.Datacenter, except string) string {
	if names := all.AliveExcept(except); len(names) > 0 {
		return "a server that stays: " + problems.Names(names)
	}
	return "a server that stays"
}

func (h *Removal) note(format string, args ...any) {
	h.Notes = append(h.Notes, fmt.Sprintf(format, args...))
}

func (h *Removal) wanName() string { return h.Node + "." + h.Datacenter }

func (h *Removal) member() (berth.Member, bool) {
	if h.remote {
		return memberNamed(h.cfg.Directory.Members(true), h.wanName())
	}
	return memberNamed(h.cfg.Directory.Members(false), h.Node)
}

func (h *Removal) alive() bool {
	if h.several {
		return len(h.livingClients()) > 0
	}
	m, _ := h.member()
	return takesPart(m.Status)
}

func takesPart(s berth.MemberStatus) bool { return s == berth.MemberAlive || s == berth.MemberLeaving }

// peers returns the host's entries in raft.
func (h *Removal) peers() []consensus.Server {
	return slices.DeleteFunc(h.cfg.Raft.Peers(), func(p consensus.Server) bool { return !slices.Contains(h.ids, p.ID) })
}

// knownHosts lists what the roster, gossip and the catalog know. A host appears once for each of them.
func (h *Removal) knownHosts() (all []hostcert.Host) {
	if r := h.cfg.Credentials.Roster(); r != nil {
		all = slices.Clone(r.Hosts)
		for _, former := range r.FormerIn(h.Datacenter, false) {
			all = append(all, hostcert.Host{Identity: former.Identity})
		}
	}
	add := func(node, datacenter, id string, server bool) {
		who := hostcert.Identity{Node: node, Datacenter: datacenter, Server: server}
		all = append(all, hostcert.Host{Identity: who, NodeID: id})
	}
	for _, m := range h.cfg.Directory.Members(false) {
		add(m.Name, h.cfg.Self.Datacenter, m.Tags["id"], m.Tags["role"] == member.RoleServer)
	}
	for _, srv := range member.Servers(h.cfg.Directory.Members(true)) {
		add(srv.Name, srv.Datacenter, srv.ID, true)
	}
	catalog := h.cfg.Store.State().Read()
	_, nodes := catalog.Nodes(nil)
	for _, n := range nodes {
		if catalog.Check(n.Name, berth.NodeHealthCheckID) != nil {
			add(n.Name, h.cfg.Self.Datacenter, n.ID, catalog.Instance(n.Name, berth.ConsulServiceID) != nil)
		}
	}
	return all
}

func (h *Removal) identify(context.Context) error {
	present := h.knownHosts()
	known, found := present, false
	if h.certified { // for a removal that was interrupted
		known = slices.Concat(h.cfg.Credentials.Roster().Revoked, present)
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
func (h *Removal) hint(known []hostcert.Host) string {
	if !h.remote && h.cfg.Store.State().Read().NodeNamed(h.Node) != nil {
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
func (h *Removal) whereToRemove(host hostcert.Host) string {
	dc, node := plain.Operand(host.Datacenter), plain.Operand(host.Node)
	servers := h.cfg.Directory.Federation()[host.Datacenter]
	if host.Datacenter == h.cfg.Self.Datacenter || len(servers.AliveExcept(host.Node)) == 0 {
		return fmt.Sprintf("did you mean -datacenter %s %s?", dc, node)
	}
	return fmt.Sprintf("it is in %s, so run `berth remove %s` there, on %s", dc, node, LivingServers(servers, host.Node))
}

// checkRemote leaves a host to its own datacenter's servers while there are any: only they know its raft and catalog.
func (h *Removal) checkRemote(context.Context) error {
	if !h.remote {
		return nil
	}
	if dc := h.cfg.Directory.Federation()[h.Datacenter]; len(dc.AliveExcept(h.Node)) > 0 {
		return berth.Invalid("run the command in " + h.Datacenter + ", on " + LivingServers(dc, h.Node))
	}
	if h.Datacenter == h.cfg.Self.Primary {
		return berth.Invalid(h.Datacenter + " is the primary datacenter, which the others need: " +
			"add or start another server there, and run the command on it. If all are lost for good, first run " +
			"`berth recover` on a server here")
	}
	var rest []string
	for _, host := range h.knownHosts() {
		if host.Datacenter == h.Datacenter && !host.Is(h.Datacenter, h.Node) && !slices.Contains(rest, host.Node) {
			rest = append(rest, host.Node)
		}
	}
	h.note("No other server of %s responds, so this retires that datacenter, with its services and keys.", h.Datacenter)
	if len(rest) > 0 {
		h.note("Remove its other hosts too (%s), with: %s", problems.Names(rest), h.command(removal.AllHosts))
	}
	h.noteFailovers()
	return nil
}

func (h *Removal) noteFailovers() {
	failovers := h.cfg.Store.State().View().Failovers()
	for _, service := range slices.Sorted(maps.Keys(failovers)) {
		if slices.Contains(failovers[service], h.Datacenter) {
			h.note("%s fails over to %s. Set its list again with `berth failover`, or run: berth failover -remove %s",
				service, h.Datacenter, plain.Operand(service))
		}
	}
}

// checkQuorum asks the servers themselves, because gossip needs seconds to notice a failure.
func (h *Removal) checkQuorum(ctx context.Context) error {
	self := !h.remote && strings.EqualFold(h.Node, h.cfg.Self.NodeName)
	if !self && !slices.ContainsFunc(h.peers(), func(p consensus.Server) bool { return p.Voter }) {
		return nil
	}
	var voters, silent []string
	for _, p := range h.cfg.Raft.Survey(ctx) {
		if p.Voter && !slices.Contains(h.ids, p.ID) {
			if voters = append(voters, p.Node); p.LastIndex == 0 {
				silent = append(silent, p.Node)
			}
		}
	}
	only := h.Node + " is the only voting server of " + h.Datacenter +
		": first add another with `berth init -join TOKEN -server`"
	switch {
	case len(voters) == 0 && h.Datacenter != h.cfg.Self.Primary:
		return berth.Invalid(fmt.Sprintf("%s. To retire the datacenter, run in %s: %s",
			only, h.cfg.Self.Primary, Command(h.Datacenter, h.Node)))
	case len(voters) == 0:
		return berth.Invalid(only)
	case len(voters)-len(silent) <= len(voters)/2:
		return berth.Invalid(fmt.Sprintf("that would break the quorum, with %d of the %d other voters responding: "+
			"first start or remove %s", len(voters)-len(silent), len(voters), problems.Names(silent)))
	case self:
		return berth.Invalid(h.Node + " is this host: run the command on " + LivingServers(h.cfg.Directory.Servers(), h.Node))
	case len(voters) == 2:
		h.note("Two servers remain, which have no failure tolerance: add a third.")
	}
	return nil
}

// checkPrimary keeps a removal from stopping halfway: certificates and global tokens end in the primary datacenter.
func (h *Removal) checkPrimary(ctx context.Context) (err error) {
	switch {
	case h.certified && h.cfg.Credentials.Roster().Converting:
		return berth.Invalid("the conversion to host certificates is not finished: run `berth operator certificates " +
			"enable` first, after `berth force-leave -prune " + plain.Operand(cmp.Or(h.Node, "NODE")) + "` if that host is dead")
	case h.certified:
		err = h.cfg.Roster.Edit(ctx, roster.Edit{})
	case !h.cfg.Self.InPrimary() && h.cfg.Store.State().Read().ACLSettings().Mode != "":
		err = h.cfg.Agents.PingPrimary(ctx)
	}
	if err != nil {
		return berth.Rejected(fmt.Sprintf("nothing was changed, because the primary datacenter does not respond (%v): "+
			"try again when it does", err))
	}
	return nil
}

func (h *Removal) findLastInstances() {
	catalog := h.cfg.Store.State().Read()
	stays := func(e *berth.HealthEntry) bool { return !hasName(h.nodes(), e.Node.Name) }
	seen := map[string]bool{}
	for _, name := range h.nodes() {
		node := catalog.NodeNamed(name)
		if node == nil || h.remote {
			continue
		}
		for _, instance := range node.Services {
			seen[instance.Name] = true
		}
	}
	for _, service := range slices.Sorted(maps.Keys(seen)) {
		if _, all := catalog.Service(nil, service); !slices.ContainsFunc(all, stays) {
			h.LastInstances = append(h.LastInstances, service)
		}
	}
}

// mayRotateKeyring decides for a cluster without host certificates, in which an agent that misses a key is locked out.
func (h *Removal) mayRotateKeyring() bool {
	const remedy = "After `berth operator certificates enable`, a removal shuts a host out for certain."
	if h.cfg.Credentials.OwnTLS() {
		h.note("berth cannot revoke the certificate that you have issued to %s.", h.subject())
	}
	if !h.cfg.Directory.LAN.Encrypted() {
		h.note("This cluster has no gossip key, so any host can join it. Set encrypt. %s", remedy)
		return false
	}
	off := slices.DeleteFunc(h.cfg.Roster.Census().Down, func(n string) bool { return h.removes(h.cfg.Self.Datacenter, n) })
	for _, m := range slices.Concat(h.cfg.Directory.Members(false), h.cfg.Directory.Members(true)) {
		name := strings.TrimSuffix(m.Name, "."+h.cfg.Self.Datacenter)
		removed := h.removes(m.Tags["dc"], strings.TrimSuffix(m.Name, "."+m.Tags["dc"]))
		if m.Status != berth.MemberAlive && !removed && !slices.Contains(off, name) { // a stopped client has left
			off = append(off, name)
		}
	}
	staying := slices.DeleteFunc(h.cfg.Directory.Datacenters()[1:], func(dc string) bool { return dc == h.Datacenter })
	var why string
	switch {
	case len(off) > 0:
		why = "members that are off would miss a new one (" + problems.Names(off) + ")"
	case len(staying) > 0:
		why = "this server cannot see whether all hosts of " + problems.Names(staying) + " run"
	case !h.cfg.Directory.KeepsKeys():
		why = "agents without a keyring file would forget a new one"
	default:
		h.note("The new gossip key travels under the old one, which %s has. Hosts that start empty need it in "+
			"encrypt: see `berth keyring -list`. %s", h.subject(), remedy)
		return true
	}
	who := h.subject()
	if h.several {
		who = "Each of these clients"
	}
	h.note("%s keeps a valid gossip key, and can join again: %s. Change the key with `berth keyring` while all "+
		"other hosts run. %s", who, why, remedy)
	return false
}

// noteSecrets names what the host may know, and what only the operator can decide to revoke.
func (h *Removal) noteSecrets() {
	now := h.cfg.Store.State().Read()
	if h.Server && now.ACLSettings().Mode != "" {
		h.note("As a server, %s knew all other ACL tokens. If you do not trust it or its disk, replace them: "+
			"see `berth acl token list`.", h.subject())
	}
	_, tokens := now.ACLTokens(nil, h.cfg.Store.Now())
	for _, t := range tokens {
		if jointoken.Is(t.Description, t.Local, t.Expires != 0) {
			h.note("A valid join token could let %s back in. To revoke it: berth join-token revoke %s",
				h.subject(), t.AccessorID)
		}
	}
}
