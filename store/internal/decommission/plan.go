package decommission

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
	"berth/store/internal/membership"
	"berth/store/internal/roster"
	"berth/store/member"
)

// planner checks a removal, and chooses its steps and notes. It changes nothing in the cluster.
type planner struct {
	*target
	steps []func(context.Context) error
}

func (pl *planner) removal() *Removal {
	return &Removal{Plan: pl.Plan, log: pl.cfg.Logger, steps: pl.steps, retry: pl.command(pl.Node)}
}

// Plan says what a removal would do, or why it would refuse, and changes nothing. datacenter may be "" for this one.
func Plan(ctx context.Context, cfg Config, datacenter, node string) (*Removal, error) {
	pl := &planner{target: newTarget(cfg, datacenter, node)}
	checks := []func(context.Context) error{pl.checkRemote, pl.identify, pl.checkQuorum, pl.checkPrimary}
	if pl.whole() {
		checks = []func(context.Context) error{pl.checkLost, pl.identifyAll, pl.checkPrimary}
	}
	for _, check := range checks {
		if err := check(ctx); err != nil {
			return nil, err
		}
	}
	pl.chooseSteps()
	pl.noteEffects()
	return pl.removal(), nil
}

func (pl *planner) noteEffects() {
	pl.findLastInstances()
	pl.noteSecrets()
	if pl.certified && pl.replacesAuthority() {
		pl.note("Afterwards take %s.", hostcert.NewBackup)
	}
	for _, node := range pl.nodes() {
		if loss := pl.cfg.Forks.Loss(node); loss != "" && !pl.remote { // last, so that it stands next to the command's prompt
			pl.note("%s", loss)
		}
	}
}

// replacesAuthority tries the revocation on a copy of the roster.
func (pl *planner) replacesAuthority() bool {
	after, _ := pl.cfg.Credentials.Roster().Edit(func(r *hostcert.Roster) error {
		for _, node := range pl.nodes() {
			r.Revoke(pl.Datacenter, node)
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

func (pl *planner) note(format string, args ...any) {
	pl.Notes = append(pl.Notes, fmt.Sprintf(format, args...))
}

// knownHosts lists what the roster, gossip and the catalog know. A host appears once for each of them.
func (pl *planner) knownHosts() (all []hostcert.Host) {
	if r := pl.cfg.Credentials.Roster(); r != nil {
		all = slices.Clone(r.Hosts)
		for _, former := range r.FormerIn(pl.Datacenter, false) {
			all = append(all, hostcert.Host{Identity: former.Identity})
		}
	}
	add := func(node, datacenter, id string, server bool) {
		who := hostcert.Identity{Node: node, Datacenter: datacenter, Server: server}
		all = append(all, hostcert.Host{Identity: who, NodeID: id})
	}
	for _, m := range pl.cfg.Directory.Members(false) {
		add(m.Name, pl.cfg.Self.Datacenter, m.Tags["id"], m.Tags["role"] == member.RoleServer)
	}
	for _, srv := range member.Servers(pl.cfg.Directory.Members(true)) {
		add(srv.Name, srv.Datacenter, srv.ID, true)
	}
	catalog := pl.cfg.Store.State().Read()
	for _, n := range membership.AgentNodes(catalog) {
		add(n.Name, pl.cfg.Self.Datacenter, n.ID, catalog.Instance(n.Name, berth.ConsulServiceID) != nil)
	}
	return all
}

// removableHosts is knownHosts with the hosts whose removal was interrupted.
func (pl *planner) removableHosts() []hostcert.Host {
	all := pl.knownHosts()
	if pl.certified {
		for _, id := range pl.cfg.Credentials.Roster().Removing {
			all = append(all, hostcert.Host{Identity: id})
		}
	}
	return all
}

func (pl *planner) identify(context.Context) error {
	present := pl.knownHosts()
	known, found := present, false
	if pl.certified { // for a removal that was interrupted
		known = slices.Concat(pl.cfg.Credentials.Roster().RevokedAs(pl.Datacenter, pl.Node), present)
	}
	for _, host := range known {
		if !host.Is(pl.Datacenter, pl.Node) {
			continue
		}
		found, pl.Node, pl.Server = true, host.Node, pl.Server || host.Server || host.WasServer
		// A host may claim another server's ID, and a renamed server has taken its ID along.
		taken := slices.ContainsFunc(present, func(other hostcert.Host) bool {
			return other.Server && other.NodeID == host.NodeID && !other.Is(pl.Datacenter, pl.Node) &&
				(other.Key != "" || !pl.certified)
		})
		if !pl.remote && host.NodeID != "" && !taken && !slices.Contains(pl.ids, host.NodeID) {
			pl.ids = append(pl.ids, host.NodeID)
		}
	}
	if !found {
		return &berth.InvalidError{Status: http.StatusNotFound,
			Text: fmt.Sprintf("datacenter %s has no host %q: %s", pl.Datacenter, pl.Node, pl.hint(present))}
	}
	pl.Status = "gone"
	if m, ok := pl.member(); ok {
		pl.Status = m.Status.String()
	}
	return nil
}

// hint suggests what the operator may have meant.
func (pl *planner) hint(known []hostcert.Host) string {
	if !pl.remote && pl.cfg.Store.State().Read().NodeNamed(pl.Node) != nil {
		return "that node has no agent, so remove it with PUT /v1/catalog/deregister"
	}
	var near []string
	for _, host := range known {
		meant := plain.Operand(host.Node)
		if host.Datacenter != pl.Datacenter {
			meant = "-datacenter " + plain.Operand(host.Datacenter) + " " + meant
		}
		typed := strings.TrimSuffix(strings.ToLower(pl.Node), "."+host.Datacenter)
		if host.Datacenter != pl.Datacenter && strings.EqualFold(typed, host.Node) {
			return pl.whereToRemove(host)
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
func (pl *planner) whereToRemove(host hostcert.Host) string {
	dc, node := plain.Operand(host.Datacenter), plain.Operand(host.Node)
	servers := pl.cfg.Directory.Federation()[host.Datacenter]
	if host.Datacenter == pl.cfg.Self.Datacenter || len(servers.AliveExcept(host.Node)) == 0 {
		return fmt.Sprintf("did you mean -datacenter %s %s?", dc, node)
	}
	return fmt.Sprintf("it is in %s, so run `berth remove %s` there, on %s", dc, node, LivingServers(servers, host.Node))
}

// checkRemote leaves a host to its own datacenter's servers while there are any: only they know its raft and catalog.
func (pl *planner) checkRemote(context.Context) error {
	if !pl.remote {
		return nil
	}
	if dc := pl.cfg.Directory.Federation()[pl.Datacenter]; len(dc.AliveExcept(pl.Node)) > 0 {
		return berth.Invalid("run the command in " + pl.Datacenter + ", on " + LivingServers(dc, pl.Node))
	}
	if pl.Datacenter == pl.cfg.Self.Primary {
		return berth.Invalid(pl.Datacenter + " is the primary datacenter, which the others need: " +
			"add or start another server there, and run the command on it. If all are lost for good, first run " +
			"`berth recover` on a server here")
	}
	var rest []string
	for _, host := range pl.knownHosts() {
		if host.Datacenter == pl.Datacenter && !host.Is(pl.Datacenter, pl.Node) && !slices.Contains(rest, host.Node) {
			rest = append(rest, host.Node)
		}
	}
	pl.note("No other server of %s responds, so this retires that datacenter, with its services and keys.", pl.Datacenter)
	if len(rest) > 0 {
		pl.note("Remove its other hosts too (%s), with: %s", problems.Names(rest), pl.command(removal.AllHosts))
	}
	pl.noteFailovers()
	return nil
}

func (pl *planner) noteFailovers() {
	failovers := pl.cfg.Store.State().View().Failovers()
	for _, service := range slices.Sorted(maps.Keys(failovers)) {
		if slices.Contains(failovers[service], pl.Datacenter) {
			pl.note("%s fails over to %s. Set its list again with `berth failover`, or run: berth failover -remove %s",
				service, pl.Datacenter, plain.Operand(service))
		}
	}
}

// checkQuorum refuses before the first step what the leader would refuse at the vote.
func (pl *planner) checkQuorum(ctx context.Context) error {
	self := !pl.remote && strings.EqualFold(pl.Node, pl.cfg.Self.NodeName)
	if !self && !slices.ContainsFunc(pl.peers(), func(p consensus.Server) bool { return p.Voter }) {
		return nil
	}
	voters := slices.DeleteFunc(consensus.Voters(pl.cfg.Raft.Peers()), func(id string) bool { return slices.Contains(pl.ids, id) })
	only := pl.Node + " is the only voting server of " + pl.Datacenter +
		": first add another with `berth init -join TOKEN -server`"
	switch refusal := pl.cfg.Raft.CheckRemoval(ctx, pl.ids...); {
	case len(voters) == 0 && pl.Datacenter != pl.cfg.Self.Primary:
		return berth.Invalid(fmt.Sprintf("%s. To retire the datacenter, run in %s: %s",
			only, pl.cfg.Self.Primary, Command(pl.Datacenter, pl.Node)))
	case len(voters) == 0:
		return berth.Invalid(only)
	case refusal != nil:
		return refusal
	case self:
		return berth.Invalid(pl.Node + " is this host: run the command on " + LivingServers(pl.cfg.Directory.Servers(), pl.Node))
	case len(voters) == 2:
		pl.note("Two servers remain, which have no failure tolerance: add a third.")
	}
	return nil
}

// checkPrimary keeps a removal from stopping halfway: certificates and global tokens end in the primary datacenter.
func (pl *planner) checkPrimary(ctx context.Context) (err error) {
	switch {
	case pl.certified && pl.cfg.Credentials.Roster().Converting:
		return berth.Invalid("the conversion to host certificates is not finished: run `berth operator certificates " +
			"enable` first, after `berth force-leave -prune " + plain.Operand(cmp.Or(pl.Node, "NODE")) + "` if that host is dead")
	case pl.certified:
		err = pl.cfg.Roster.Edit(ctx, roster.Edit{}) // an empty edit only proves that the leader responds
	case !pl.cfg.Self.InPrimary() && pl.cfg.Store.State().Read().ACLSettings().Mode != "":
		err = pl.cfg.Agents.PingPrimary(ctx)
	}
	if err != nil {
		return berth.Rejected(fmt.Sprintf("nothing was changed, because the primary datacenter does not respond (%v): "+
			"try again when it does", err))
	}
	return nil
}

func (pl *planner) findLastInstances() {
	catalog := pl.cfg.Store.State().Read()
	stays := func(e *berth.HealthEntry) bool { return !hasName(pl.nodes(), e.Node.Name) }
	seen := map[string]bool{}
	for _, name := range pl.nodes() {
		node := catalog.NodeNamed(name)
		if node == nil || pl.remote {
			continue
		}
		for _, instance := range node.Services {
			seen[instance.Name] = true
		}
	}
	for _, service := range slices.Sorted(maps.Keys(seen)) {
		if _, all := catalog.Service(nil, service); !slices.ContainsFunc(all, stays) {
			pl.LastInstances = append(pl.LastInstances, service)
		}
	}
}

// mayRotateKeyring decides for a cluster without host certificates, in which an agent that misses a key is locked out.
func (pl *planner) mayRotateKeyring() bool {
	const remedy = "After `berth operator certificates enable`, a removal shuts a host out for certain."
	if pl.cfg.Credentials.OwnTLS() {
		pl.note("berth cannot revoke the certificate that you have issued to %s.", pl.subject())
	}
	if !pl.cfg.Directory.LAN.Encrypted() {
		pl.note("This cluster has no gossip key, so any host can join it. Set encrypt. %s", remedy)
		return false
	}
	off := slices.DeleteFunc(pl.cfg.Roster.Census().Down, func(n string) bool { return pl.removes(pl.cfg.Self.Datacenter, n) })
	for _, m := range slices.Concat(pl.cfg.Directory.Members(false), pl.cfg.Directory.Members(true)) {
		name := strings.TrimSuffix(m.Name, "."+pl.cfg.Self.Datacenter)
		removed := pl.removes(m.Tags["dc"], strings.TrimSuffix(m.Name, "."+m.Tags["dc"]))
		if m.Status != berth.MemberAlive && !removed && !slices.Contains(off, name) { // a stopped client has left
			off = append(off, name)
		}
	}
	staying := slices.DeleteFunc(pl.cfg.Directory.Datacenters()[1:], func(dc string) bool { return dc == pl.Datacenter })
	var why string
	switch {
	case len(off) > 0:
		why = "members that are off would miss a new one (" + problems.Names(off) + ")"
	case len(staying) > 0:
		why = "this server cannot see whether all hosts of " + problems.Names(staying) + " run"
	case !pl.cfg.Directory.KeepsKeys():
		why = "agents without a keyring file would forget a new one"
	default:
		pl.note("The new gossip key travels under the old one, which %s has. Hosts that start empty need it in "+
			"encrypt: see `berth keyring -list`. %s", pl.subject(), remedy)
		return true
	}
	who := pl.subject()
	if pl.several {
		who = "Each of these clients"
	}
	pl.note("%s keeps a valid gossip key, and can join again: %s. Change the key with `berth keyring` while all "+
		"other hosts run. %s", who, why, remedy)
	return false
}

// noteSecrets names what the host may know, and what only the operator can decide to revoke.
func (pl *planner) noteSecrets() {
	now := pl.cfg.Store.State().Read()
	if pl.Server && now.ACLSettings().Mode != "" {
		pl.note("As a server, %s knew all other ACL tokens. If you do not trust it or its disk, replace them: "+
			"see `berth acl token list`.", pl.subject())
	}
	_, tokens := now.ACLTokens(nil, pl.cfg.Store.Now())
	for _, t := range tokens {
		if jointoken.Is(t.Description, t.Local, t.Expires != 0) {
			pl.note("A valid join token could let %s back in. To revoke it: berth join-token revoke %s",
				pl.subject(), t.AccessorID)
		}
	}
}

func (pl *planner) add(needed bool, what string, run func(context.Context) error) {
	if needed {
		pl.steps, pl.Steps = append(pl.steps, run), append(pl.Steps, what)
	}
}

// chooseSteps puts a step that makes a secret after those that keep it from the host.
func (pl *planner) chooseSteps() {
	do := executor{pl.target}
	acls := pl.cfg.Store.State().Read().ACLSettings().Mode != ""
	pl.add(pl.alive(), "ask it to drain its services and leave", do.dismiss)
	pl.add(len(pl.peers()) > 0, "remove its vote", do.removeVote)
	pl.add(pl.certified && !pl.whole(), "revoke its certificate", do.revoke)
	pl.add(pl.certified && pl.whole(), "revoke its hosts' certificates", do.revoke)
	pl.add(pl.certified, "rotate the gossip key", persistently(pl.cfg.Roster.RotateKeys))
	pl.add(pl.certified, "take it out of gossip, the catalog and DNS", do.forget)
	pl.add(!pl.certified && pl.mayRotateKeyring(), "rotate the gossip key", do.rotateKeyring)
	pl.add(acls && !pl.remote, "revoke its root token", persistently(func(ctx context.Context) error {
		return pl.cfg.HostTokens.Revoke(ctx, pl.Node)
	}))
	pl.add(acls && (pl.Server || pl.remote), "replace root's token on all other hosts", persistently(pl.cfg.HostTokens.ReplaceAll))
	// Without a roster, only gossip and the catalog let a second removal find the host.
	pl.add(!pl.certified, "take it out of gossip, the catalog and DNS", do.forget)
}
