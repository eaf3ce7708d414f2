package hostinit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/lookups"
)

const (
	readyLimit = time.Minute
	voterLimit = time.Minute // autopilot promotes a server after 10 s of health
)

// await returns when the agent is a working member.
func (h *host) await(ctx context.Context, p *plan) error {
	for tries, end := 1, time.Now().Add(readyLimit); ; tries++ {
		missing := h.missing(ctx, p)
		switch {
		case missing == "":
			return nil
		case time.Now().After(end):
			return fmt.Errorf("after %v %s", readyLimit, missing)
		case tries%10 == 0 && h.service != nil && !h.inForce(p) && h.service.KeepsFailing(ctx):
			return fmt.Errorf("%s does not stay up", h.service)
		}
		if err := backoff.Sleep(ctx, localagent.PollEvery); err != nil {
			return err
		}
	}
}

// missing names the first thing that the agent lacks; "" when it is ready.
func (h *host) missing(ctx context.Context, p *plan) string {
	s, err := h.agent.Status(ctx)
	switch {
	case err != nil || s.Starting:
		return "the agent does not respond"
	case !s.Encrypted || s.Server != p.cfg.Store.Server:
		return "the agent does not run with the settings of " + h.confDir +
			": see its flags and variables, which override them, in `systemctl cat berth` or the Compose file"
	case !s.HasLeader || s.Cluster == "" || p.cluster != "" && s.Cluster != p.cluster:
		return "the agent has found no leader of the cluster: start its servers. " +
			"If they were replaced, join with a token of the new ones"
	case clusterid.Relate(s.History, p.history) != clusterid.Same:
		return "the agent is on the other side of a recovery than the token: see `berth doctor` on a server"
	case !s.Registered:
		return "this host is not in the catalog"
	case p.cluster == "" && s.ACLMode != p.cfg.ACL.Mode():
		return "ACLs are not in force: `berth acl status` says why"
	case !s.RootCLI:
		return "root's commands have no token"
	}
	if err := resolves(ctx, p.cfg, p.cfg.Node.Datacenter); err != nil {
		return "the agent's DNS does not answer: " + err.Error()
	}
	if p.federation != nil {
		return h.unfederated(ctx, p, s)
	}
	return ""
}

// restrictsDNS reports whether a token decides what DNS may read.
func restrictsDNS(cfg *options.Config) bool {
	return cfg.ACL.DNS == "token" || cfg.ACL.DNS == "" && cfg.ACL.Tokens.DNS != ""
}

// resolves asks the agent's DNS for the servers of a datacenter.
func resolves(ctx context.Context, cfg *options.Config, datacenter string) error {
	if len(cfg.Addrs.DNS) == 0 || restrictsDNS(cfg) {
		return nil
	}
	addr, err := netip.ParseAddrPort(cfg.Addrs.DNS[0])
	if err != nil {
		return nil // an interface, whose address only the agent follows
	}
	resolver := net.Resolver{PreferGo: true}
	resolver.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return lookups.ProbeConn(new(net.Dialer).DialContext(ctx, network, addr.String()))
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	name := berth.ConsulServiceName + ".service." + datacenter + "." + strings.Trim(cfg.DNS.Zone.Domain, ".") + "."
	if _, err := resolver.LookupHost(ctx, name); err != nil {
		return fmt.Errorf("no address for %s at %s", name, addr)
	}
	return nil
}

// unfederated names the first thing that the link to the token's datacenter lacks; "" when it works.
func (h *host) unfederated(ctx context.Context, p *plan, s enroll.Status) string {
	f, node := p.federation, p.cfg.Node
	if err := resolves(ctx, p.cfg, f.other); err != nil {
		return fmt.Sprintf("this host does not resolve the names of %s: %v", f.other, err)
	}
	if !s.Replicated {
		return "the ACLs of " + node.PrimaryDatacenter + " are not replicated: this host must reach its servers"
	}
	if f.replaces {
		return ""
	}
	// A token that has expired meanwhile is no reason to undo a datacenter that works.
	if err := enroll.Resolve(ctx, f.token, f.request); err != nil && !errors.Is(err, enroll.ErrRefused) {
		return fmt.Sprintf("%s does not resolve the names of %s: %v", f.other, node.Datacenter, err)
	}
	return ""
}
