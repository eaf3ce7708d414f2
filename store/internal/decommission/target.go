package decommission

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/removal"
	"berth/store/consensus"
)

// target is what a removal takes out: one host, several clients, or a datacenter.
type target struct {
	removal.Plan
	cfg Config

	several   bool     // Hosts has clients, and Node is empty
	remote    bool     // the target is in another datacenter
	certified bool     // the cluster has host certificates
	ids       []string // under which this datacenter's raft may have the host
}

func newTarget(cfg Config, datacenter, node string) *target {
	t := &target{cfg: cfg, certified: cfg.Credentials.Roster() != nil}
	t.Node, t.Datacenter = node, cmp.Or(strings.ToLower(datacenter), cfg.Self.Datacenter)
	t.remote = t.Datacenter != cfg.Self.Datacenter
	return t
}

// only returns one of several clients, which are always of this datacenter.
func (t *target) only(node string) *target { return newTarget(t.cfg, "", node) }

// whole reports whether all hosts of a datacenter are to be removed.
func (t *target) whole() bool { return t.Node == removal.AllHosts }

// nodes names the hosts that are removed.
func (t *target) nodes() []string {
	if t.whole() || t.several {
		return t.Hosts
	}
	return []string{t.Node}
}

// removes reports whether the removal takes out this host.
func (t *target) removes(datacenter, node string) bool {
	return datacenter == t.Datacenter && (t.whole() || hasName(t.nodes(), node))
}

// subject is what the notes call the removed host or hosts.
func (t *target) subject() string {
	if t.whole() {
		return t.Datacenter
	}
	if t.several {
		return "each of these clients"
	}
	return t.Node
}

func (t *target) wanName() string { return t.Node + "." + t.Datacenter }

func (t *target) member() (berth.Member, bool) {
	if t.remote {
		return memberNamed(t.cfg.Directory.Members(true), t.wanName())
	}
	return memberNamed(t.cfg.Directory.Members(false), t.Node)
}

func (t *target) alive() bool {
	if t.several {
		return len(t.livingClients()) > 0
	}
	m, _ := t.member()
	return takesPart(m.Status)
}

func (t *target) livingClients() (names []string) {
	for _, m := range t.cfg.Directory.Members(false) {
		if takesPart(m.Status) && hasName(t.Hosts, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// peers returns the host's entries in raft.
func (t *target) peers() []consensus.Server {
	return slices.DeleteFunc(t.cfg.Raft.Peers(), func(p consensus.Server) bool { return !slices.Contains(t.ids, p.ID) })
}

func (t *target) command(node string) string {
	if t.several {
		return clientsCommand(t.Hosts)
	}
	if t.remote {
		return Command(t.Datacenter, node)
	}
	return Command("", node)
}

func takesPart(s berth.MemberStatus) bool { return s == berth.MemberAlive || s == berth.MemberLeaving }

func hasName(names []string, node string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, node) })
}

func memberNamed(all []berth.Member, name string) (berth.Member, bool) {
	if i := slices.IndexFunc(all, func(m berth.Member) bool { return strings.EqualFold(m.Name, name) }); i >= 0 {
		return all[i], true
	}
	return berth.Member{}, false
}
