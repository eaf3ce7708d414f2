package main

import (
	"errors"
	"net/http"
	"net/netip"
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
	help: "Any number of hosts can join with it, as clients or servers, until it expires or is " +
		"revoked. Each gets the gossip key, so keep the token as safe as that. Needs acl:write.",
	make: func() action { return new(joinTokenCreate) },
}, {
	name: "join-token list", synopsis: "List the join tokens that are valid",
	make: simple((*flagSet).http, joinTokenList),
}, {
	name: "join-token revoke", args: "ID|TOKEN", mixed: true, synopsis: "Revoke a join token",
	help: "An ID prefix is enough. Hosts that have joined stay members.",
	make: simple((*flagSet).http, joinTokenRevoke),
}}

const (
	joinTokenTTL  = 24 * time.Hour
	joinTokenNote = "made by berth init"
	joinTimeShown = "2006-01-02 15:04 MST"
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
	cluster string
	servers []netip.AddrPort
}

func (e *env) joinTarget() (joinTarget, error) {
	var members []berth.Member
	self, err := e.self(e.ctx)
	if err == nil {
		err = e.agent.Get(e.ctx, "/v1/agent/members", nil, &members)
	}
	target := joinTarget{cluster: self.Stats["consul"]["cluster_id"]}
	for _, server := range member.Servers(members) {
		addr, err := netip.ParseAddrPort(server.Addr)
		if err == nil && server.Status == berth.MemberAlive && clusterid.Origin(server.Cluster) == target.cluster {
			target.servers = append(target.servers, addr)
		}
	}
	slices.SortFunc(target.servers, netip.AddrPort.Compare)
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

func (j joinTarget) token(t aclToken) (jointoken.Token, error) {
	issuer := jointoken.Issuer{Cluster: j.cluster, Accessor: t.AccessorID, SecretID: t.SecretID}
	return issuer.Token(j.servers, t.ExpirationTime)
}

func (e *env) createJoinToken(ttl time.Duration, note string) (jointoken.Token, error) {
	target, err := e.joinTarget()
	if err != nil {
		return jointoken.Token{}, err
	}
	t := aclToken{Description: jointoken.Description, Local: true, ExpirationTTL: ttl.String()}
	if note != "" {
		t.Description += ": " + note
	}
	if err := e.agent.Put(e.ctx, "/v1/acl/token", nil, t, &t); err != nil {
		return jointoken.Token{}, err
	}
	return target.token(t)
}

// lastingJoinToken returns the token of an earlier init while half of its time is left.
func (e *env) lastingJoinToken() (jointoken.Token, error) {
	tokens, err := e.joinTokens()
	if err != nil {
		return jointoken.Token{}, err
	}
	for _, t := range tokens {
		if strings.HasSuffix(t.Description, joinTokenNote) &&
			time.Until(t.ExpirationTime) > joinTokenTTL/2 {
			target, err := e.joinTarget()
			if err != nil {
				return jointoken.Token{}, err
			}
			return target.token(t)
		}
	}
	return e.createJoinToken(joinTokenTTL, joinTokenNote)
}

func (e *env) printJoinLine(t jointoken.Token) {
	e.printf("\nTo add a host, run this on it as root before %s. Append -server for a server.\n\n"+
		"  berth init -join %s\n", t.Expires.Format(joinTimeShown), t.Encode())
}

type joinTokenCreate struct {
	ttl   time.Duration
	note  string
	quiet bool
}

func (c *joinTokenCreate) flags(f *flagSet) {
	f.http()
	f.DurationVar(&c.ttl, "ttl", joinTokenTTL, "how long the token is valid, at least 1m")
	f.StringVar(&c.note, "description", "", "what the token is for, shown in the list")
	f.BoolVar(&c.quiet, "quiet", false, "print only the token")
}

func (c *joinTokenCreate) run(e *env, args []string) int {
	if len(args) > 0 {
		return e.errorf("Error: unexpected argument %q", args[0])
	}
	if c.ttl < time.Minute {
		return e.errorf("Error: -ttl %v: a join token expires, after 1m or more", c.ttl)
	}
	t, err := e.createJoinToken(c.ttl, c.note)
	if err != nil {
		return e.aclFailed("creating a join token", err)
	}
	if c.quiet {
		e.printf("%s", t.Encode())
		return 0
	}
	e.printf("Created join token %s.", t.ID())
	e.printJoinLine(t)
	return 0
}

func joinTokenList(e *env, _ []string) int {
	tokens, err := e.joinTokens()
	if err != nil {
		return e.aclFailed("listing join tokens", err)
	}
	if len(tokens) == 0 {
		return e.nothing("There is no join token. `berth join-token create` makes one.")
	}
	rows := [][]string{{"ID", "Created", "Expires", "Description"}}
	for _, t := range tokens {
		_, note, _ := strings.Cut(t.Description, ": ")
		rows = append(rows, []string{
			t.AccessorID, t.CreateTime.Local().Format(joinTimeShown),
			t.ExpirationTime.Local().Format(joinTimeShown), note,
		})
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
