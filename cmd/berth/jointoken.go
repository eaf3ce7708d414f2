package main

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/client"
	"berth/internal/join/clusterid"
	"berth/internal/join/jointoken"
	"berth/store/member"
)

var joinTokenSpecs = []spec{{
	name: "join-token create", synopsis: "Create a token for joining the cluster",
	help: "Any number of hosts can join with it until it expires or is revoked. Without -client it also " +
		"admits servers and datacenters, so keep it as safe as a management token. Needs acl:write.",
	make: func() action { return new(joinTokenCreate) },
}, {
	name: "join-token list", synopsis: "List the join tokens that are valid",
	make: showing((*flagSet).http, joinTokenList),
}, {
	name: "join-token revoke", args: "ID|TOKEN", synopsis: "Revoke a join token",
	flagsAfterDashes: true,
	help:             "An ID prefix is enough. Hosts that have joined stay members.",
	make:             simple((*flagSet).http, joinTokenRevoke),
}}

const (
	joinTokenTTL  = 24 * time.Hour
	joinTokenNote = "made by berth init"
	joinTimeShown = "2006-01-02 15:04 MST"

	// maxLANServers leaves room for WAN addresses among the five of a token.
	maxLANServers = 3
)

// joinTokens lists the ACL tokens that stand for join tokens, the oldest first.
func (e *env) joinTokens() (tokens []aclToken, err error) {
	err = e.agent.Get(e.ctx, "/v1/acl/tokens", nil, &tokens)
	tokens = slices.DeleteFunc(tokens, func(t aclToken) bool {
		return !jointoken.Is(t.Description, t.Local, !t.ExpirationTime.IsZero())
	})
	slices.SortFunc(tokens, func(a, b aclToken) int { return a.CreateTime.Compare(b.CreateTime) })
	return tokens, err
}

// joinTarget is the cluster of the agent, as a token names it.
type joinTarget struct {
	cluster   string
	servers   []netip.AddrPort
	certified bool // it enforces host certificates
}

func (e *env) joinTarget() (joinTarget, error) {
	self, err := e.self(e.ctx)
	stats := self.Stats["consul"]
	target := joinTarget{cluster: stats["cluster_id"]}
	if err == nil {
		err = e.addServers(&target, nil)
	}
	if err == nil && stats["server"] == "true" { // a new datacenter may reach only the WAN addresses
		_ = e.addServers(&target, url.Values{"wan": {"1"}}) // there may be no WAN pool
	}
	switch {
	case err != nil:
	case self.Stats["serf_lan"]["encrypted"] != "true":
		err = errors.New("this cluster has no gossip key: run `berth init` on a lone server, " +
			"or see docs/security.md")
	case target.cluster == "" || len(target.servers) == 0:
		err = errors.New("this agent knows no server with a cluster ID: see `berth health`; " +
			"servers of berth 0.1.0 must be upgraded first")
	}
	return target, err
}

// addServers appends the addresses of the cluster's living servers in one gossip pool.
func (e *env) addServers(target *joinTarget, pool url.Values) error {
	var members []berth.Member
	err := e.agent.Get(e.ctx, "/v1/agent/members", pool, &members)
	if pool == nil {
		target.certified = slices.ContainsFunc(members, member.EnforcesCertificates)
	}
	known := len(target.servers)
	for _, server := range member.Servers(members) {
		addr, err := netip.ParseAddrPort(server.Addr)
		if err == nil && server.Status == berth.MemberAlive && clusterid.Origin(server.Cluster) == target.cluster &&
			!slices.Contains(target.servers, addr) {
			target.servers = append(target.servers, addr)
		}
	}
	slices.SortFunc(target.servers[known:], netip.AddrPort.Compare)
	if known > maxLANServers && len(target.servers) > known {
		target.servers = slices.Delete(target.servers, maxLANServers, known)
	}
	return err
}

func (j joinTarget) token(t aclToken) (jointoken.Token, error) {
	issuer := jointoken.Issuer{Cluster: j.cluster, Accessor: t.AccessorID, SecretID: t.SecretID}
	return issuer.Token(j.servers, t.ExpirationTime)
}

// createJoinToken makes a token of a kind: jointoken.Description or ClientDescription.
func (e *env) createJoinToken(kind string, ttl time.Duration, note string) (jointoken.Token, error) {
	target, err := e.joinTarget()
	if err != nil {
		return jointoken.Token{}, err
	}
	if jointoken.ClientsOnly(kind) && !target.certified {
		return jointoken.Token{}, jointoken.ErrNeedsCertificates
	}
	t := aclToken{Description: kind, Local: true, ExpirationTTL: ttl.String()}
	if note != "" {
		t.Description += ": " + note
	}
	if err := e.agent.Put(e.ctx, "/v1/acl/token", nil, t, &t); err != nil {
		return jointoken.Token{}, err
	}
	return target.token(t)
}

// lastingJoinToken returns the token of an earlier init while half of its time is left.
func (e *env) lastingJoinToken(kind string) (jointoken.Token, error) {
	tokens, err := e.joinTokens()
	if err != nil {
		return jointoken.Token{}, err
	}
	for _, t := range tokens {
		if t.Description == kind+": "+joinTokenNote && time.Until(t.ExpirationTime) > joinTokenTTL/2 {
			target, err := e.joinTarget()
			if err != nil {
				return jointoken.Token{}, err
			}
			return target.token(t)
		}
	}
	return e.createJoinToken(kind, joinTokenTTL, joinTokenNote)
}

func (e *env) printJoinLine(t jointoken.Token) {
	e.printf("\nTo add a host, run this on it as root before %s. Append -server for a server,\n"+
		"or -datacenter NAME for the first server of a new datacenter.\n\n"+
		"  berth init -join %s\n", t.Expires.Format(joinTimeShown), t.Encode())
}

func (e *env) printClientLine(t jointoken.Token) {
	e.printf("\nTo add a client, run this on it as root before %s.\n\n  berth init -join %s\n",
		t.Expires.Format(joinTimeShown), t.Encode())
}

type joinTokenCreate struct {
	ttl    time.Duration
	note   string
	quiet  bool
	client bool
}

func (c *joinTokenCreate) flags(f *flagSet) {
	f.http()
	f.formats()
	f.DurationVar(&c.ttl, "ttl", joinTokenTTL, "how long the token is valid, at least 1m")
	f.StringVar(&c.note, "description", "", "what the token is for, shown in the list")
	f.BoolVar(&c.client, "client", false, "admit only clients; needs host certificates")
	f.BoolVar(&c.quiet, "quiet", false, "print only the token")
}

func (c *joinTokenCreate) run(e *env, args []string) int {
	if len(args) > 0 {
		return e.errorf("Error: unexpected argument %q", args[0])
	}
	if c.ttl < time.Minute {
		return e.errorf("Error: -ttl %v: a join token expires, after 1m or more", c.ttl)
	}
	kind, printLine := jointoken.Description, e.printJoinLine
	if c.client {
		kind, printLine = jointoken.ClientDescription, e.printClientLine
	}
	t, err := e.createJoinToken(kind, c.ttl, c.note)
	if err != nil {
		return e.aclFailed("creating a join token", err)
	}
	e.result(map[string]any{"ID": t.ID(), "Token": t.Encode(), "Expires": t.Expires})
	if c.quiet {
		e.printf("%s", t.Encode())
		return 0
	}
	e.printf("Created join token %s.", t.ID())
	printLine(t)
	return 0
}

// listedJoinToken is a join token without its secret.
type listedJoinToken struct {
	ID                  string
	Created, Expires    time.Time
	Admits, Description string
}

func joinTokenList(e *env, _ []string) int {
	tokens, err := e.joinTokens()
	if err != nil {
		return e.aclFailed("listing join tokens", err)
	}
	var list []listedJoinToken
	rows := [][]string{{"ID", "Created", "Expires", "Admits", "Description"}}
	for _, t := range tokens {
		_, note, _ := strings.Cut(t.Description, ": ")
		admits := "all"
		if jointoken.ClientsOnly(t.Description) {
			admits = "clients"
		}
		list = append(list, listedJoinToken{t.AccessorID, t.CreateTime, t.ExpirationTime, admits, note})
		rows = append(rows, []string{
			t.AccessorID, t.CreateTime.Local().Format(joinTimeShown),
			t.ExpirationTime.Local().Format(joinTimeShown), admits, note,
		})
	}
	e.result(list)
	if len(tokens) == 0 {
		return e.nothing("There is no join token. `berth join-token create` makes one.")
	}
	e.table(rows)
	return 0
}

func joinTokenRevoke(e *env, args []string) int {
	if len(args) != 1 || args[0] == "" {
		return e.errorf("Error: join-token revoke needs one ID, as `berth join-token list` shows it")
	}
	id := strings.ToLower(args[0])
	if t, err := jointoken.Parse(args[0]); err == nil {
		id = t.ID()
	}
	tokens, err := e.joinTokens()
	if err != nil {
		return e.aclFailed("listing join tokens", err)
	}
	tokens = slices.DeleteFunc(tokens, func(t aclToken) bool { return !strings.HasPrefix(t.AccessorID, id) })
	if len(tokens) != 1 {
		return e.errorf("Error: %d valid join tokens match: give one ID of `berth join-token list`",
			len(tokens))
	}
	id = tokens[0].AccessorID
	err = e.agent.Call(e.ctx, http.MethodDelete, "/v1/acl/token/"+client.Segment(id), nil, nil, nil)
	if err != nil {
		return e.aclFailed("revoking the join token", err)
	}
	e.printf("Revoked join token %s. Hosts that have joined with it stay members.", id)
	return 0
}
