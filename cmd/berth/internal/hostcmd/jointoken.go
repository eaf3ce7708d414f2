package hostcmd

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/join/clusterid"
	"berth/internal/join/jointoken"
	"berth/store/member"
)

var joinTokenSpecs = []cli.Spec{{
	Name: "join-token create", Synopsis: "Create a token for joining the cluster",
	Help: "Any number of hosts can join with it until it expires or is revoked. Without -client it also " +
		"admits servers and datacenters, so keep it as safe as a management token. Needs acl:write.",
	New: func() cli.Action { return new(joinTokenCreate) },
}, {
	Name: "join-token list", Synopsis: "List the join tokens that are valid",
	New: cli.Showing((*cli.FlagSet).HTTP, joinTokenList),
}, {
	Name: "join-token revoke", Args: "ID|TOKEN...", Synopsis: "Revoke a join token",
	FlagsAfterDashes: true,
	Help:             "An ID prefix is enough. Hosts that have joined stay members.",
	New:              cli.Simple((*cli.FlagSet).HTTP, joinTokenRevoke),
}}

const (
	joinTokenTTL  = 24 * time.Hour
	joinTokenNote = "made by berth init"
	joinTimeShown = "2006-01-02 15:04 MST"

	// maxLANServers leaves room for WAN addresses among the five of a token.
	maxLANServers = 3
)

// joinTokens lists the ACL tokens that stand for join tokens, the oldest first.
func joinTokens(e *cli.Env) (tokens []apitypes.ACLToken, err error) {
	tokens, err = e.Agent.ACL().Tokens().List(e.Ctx)
	tokens = slices.DeleteFunc(tokens, func(t apitypes.ACLToken) bool {
		return !jointoken.Is(t.Description, t.Local, !client.Expiry(t).IsZero())
	})
	slices.SortFunc(tokens, func(a, b apitypes.ACLToken) int { return a.CreateTime.Compare(b.CreateTime) })
	return tokens, err
}

// joinTarget is the cluster of the agent, as a token names it.
type joinTarget struct {
	cluster   string
	leader    string // its server port
	history   string // the leader's whole cluster ID, which tells the sides of a fork apart
	servers   []netip.AddrPort
	certified bool // it enforces host certificates
}

func readJoinTarget(e *cli.Env) (joinTarget, error) {
	self, err := e.Agent.Agent().Self(e.Ctx)
	stats := self.Stats["consul"]
	target := joinTarget{cluster: stats["cluster_id"], leader: stats["leader_addr"]}
	if err == nil {
		err = addServers(e, &target, false)
	}
	if err == nil && stats["server"] == "true" { // a new datacenter may reach only the WAN addresses
		_ = addServers(e, &target, true) // there may be no WAN pool
	}
	switch {
	case err != nil:
	case self.Stats["serf_lan"]["encrypted"] != "true":
		err = errors.New("this cluster has no gossip key: run `berth init` on a lone server, " +
			"or see docs/reference/by-hand.md")
	case target.cluster == "" || len(target.servers) == 0:
		err = errors.New("this agent knows no server with a cluster ID: see `berth health`; " +
			"servers of berth 0.1.0 must be upgraded first")
	}
	return target, err
}

// addServers appends the addresses of the cluster's living servers in one gossip pool.
func addServers(e *cli.Env, target *joinTarget, wan bool) error {
	members, err := e.Agent.Agent().Members(e.Ctx, client.MemberQuery{WAN: wan})
	if !wan {
		target.certified = slices.ContainsFunc(members, member.EnforcesCertificates)
	}
	known, servers := len(target.servers), member.Servers(members)
	for _, server := range servers {
		if !wan && server.Addr == target.leader && server.Status == berth.MemberAlive {
			target.history = server.Cluster
		}
	}
	for _, server := range servers {
		addr, err := netip.ParseAddrPort(server.Addr)
		if err == nil && server.Status == berth.MemberAlive && clusterid.Origin(server.Cluster) == target.cluster &&
			clusterid.Relate(server.Cluster, target.history) == clusterid.Same && !slices.Contains(target.servers, addr) {
			target.servers = append(target.servers, addr)
		}
	}
	slices.SortFunc(target.servers[known:], netip.AddrPort.Compare)
	if known > maxLANServers && len(target.servers) > known {
		target.servers = slices.Delete(target.servers, maxLANServers, known)
	}
	return err
}

func (j joinTarget) token(t apitypes.ACLToken) (jointoken.Token, error) {
	issuer := jointoken.Issuer{Cluster: j.cluster, Accessor: t.AccessorID, SecretID: t.SecretID}
	return issuer.Token(j.servers, client.Expiry(t))
}

// createJoinToken makes a token of a kind: jointoken.Description or ClientDescription. Its ID ends in idEnd.
func createJoinToken(e *cli.Env, kind string, ttl time.Duration, note, idEnd string) (jointoken.Token, error) {
	target, err := readJoinTarget(e)
	if err != nil {
		return jointoken.Token{}, err
	}
	if jointoken.ClientsOnly(kind) && !target.certified {
		return jointoken.Token{}, jointoken.ErrNeedsCertificates
	}
	t := apitypes.ACLToken{Description: kind, Local: true, ExpirationTTL: berth.Duration(ttl)}
	if id := berth.NewUUID(); idEnd != "" {
		t.AccessorID = id[:len(id)-len(idEnd)] + idEnd
	}
	if note != "" {
		t.Description += ": " + note
	}
	if t, err = e.Agent.ACL().Tokens().Create(e.Ctx, t); err != nil {
		return jointoken.Token{}, err
	}
	return target.token(t)
}

// lastingJoinToken returns the token of an earlier init while half of its time is left.
func lastingJoinToken(e *cli.Env, kind, idEnd string) (jointoken.Token, error) {
	tokens, err := joinTokens(e)
	if err != nil {
		return jointoken.Token{}, err
	}
	for _, t := range tokens {
		if t.Description == kind+": "+joinTokenNote && strings.HasSuffix(t.AccessorID, idEnd) &&
			time.Until(client.Expiry(t)) > joinTokenTTL/2 {
			target, err := readJoinTarget(e)
			if err != nil {
				return jointoken.Token{}, err
			}
			return target.token(t)
		}
	}
	return createJoinToken(e, kind, joinTokenTTL, joinTokenNote, idEnd)
}

func printJoinLine(e *cli.Env, t jointoken.Token) {
	gap := "\n"
	if e.Width() > 0 { // it wraps the text
		gap = " "
	}
	e.Printf("\nTo add a host, run this on it as root before %s. Append -server for a server,"+gap+
		"or -datacenter NAME for the first server of a new datacenter.\n\n"+
		"  berth init -join %s\n", t.Expires.Format(joinTimeShown), t.Encode())
}

func printClientLine(e *cli.Env, t jointoken.Token) {
	e.Printf("\nTo add a client, run this on it as root before %s.\n\n  berth init -join %s\n",
		t.Expires.Format(joinTimeShown), t.Encode())
}

type joinTokenCreate struct {
	ttl    time.Duration
	note   string
	quiet  bool
	client bool
}

func (c *joinTokenCreate) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.DurationVar(&c.ttl, "ttl", joinTokenTTL, "how long the token is valid, at least 1m")
	f.StringVar(&c.note, "description", "", "what the token is for, shown in the list")
	f.BoolVar(&c.client, "client", false, "admit only clients; needs host certificates")
	f.BoolVar(&c.quiet, "quiet", false, "print only the token")
}

func (c *joinTokenCreate) Run(e *cli.Env, args []string) int {
	if len(args) > 0 {
		return e.Errorf("Error: unexpected argument %q", args[0])
	}
	if c.ttl < time.Minute {
		return e.Errorf("Error: -ttl %v: a join token expires, after 1m or more", c.ttl)
	}
	kind, printLine := jointoken.Description, printJoinLine
	if c.client {
		kind, printLine = jointoken.ClientDescription, printClientLine
	}
	t, err := createJoinToken(e, kind, c.ttl, c.note, "")
	if err != nil {
		return aclview.Failed(e, "creating a join token", err)
	}
	e.Result(map[string]any{"ID": t.ID(), "Token": t.Encode(), "Expires": t.Expires})
	if c.quiet {
		e.Printf("%s", t.Encode())
		return 0
	}
	e.Printf("Created join token %s.", t.ID())
	printLine(e, t)
	return 0
}

// listedJoinToken is a join token without its secret.
type listedJoinToken struct {
	ID                  string
	Created, Expires    time.Time
	Admits, Description string
}

func joinTokenList(e *cli.Env, _ []string) int {
	tokens, err := joinTokens(e)
	if err != nil {
		return aclview.Failed(e, "listing join tokens", err)
	}
	var list []listedJoinToken
	rows := [][]string{{"ID", "Created", "Expires", "Admits", "Description"}}
	for _, t := range tokens {
		_, note, _ := strings.Cut(t.Description, ": ")
		admits := "all"
		if jointoken.ClientsOnly(t.Description) {
			admits = "clients"
		}
		list = append(list, listedJoinToken{t.AccessorID, t.CreateTime, client.Expiry(t), admits, note})
		rows = append(rows, []string{
			t.AccessorID, t.CreateTime.Local().Format(joinTimeShown),
			client.Expiry(t).Local().Format(joinTimeShown), admits, note,
		})
	}
	e.Result(list)
	if len(tokens) == 0 {
		return e.Nothing("There is no join token. `berth join-token create` makes one.")
	}
	e.Table(rows)
	return 0
}

func joinTokenRevoke(e *cli.Env, args []string) int {
	var prefixes []string
	given, _ := jointoken.ParseAll(strings.Join(args, " ")) // without a token, the argument is an ID
	for _, t := range given {
		prefixes = append(prefixes, t.ID())
	}
	if len(args) == 1 && args[0] != "" && len(given) == 0 {
		prefixes = []string{strings.ToLower(args[0])}
	}
	if len(prefixes) < max(1, len(args)) {
		return e.Errorf("Error: join-token revoke needs one ID, as `berth join-token list` shows it")
	}
	valid, err := joinTokens(e)
	if err != nil {
		return aclview.Failed(e, "listing join tokens", err)
	}
	status := 0
	for _, prefix := range prefixes {
		status = max(status, revokeJoinToken(e, valid, prefix))
	}
	return status
}

func revokeJoinToken(e *cli.Env, valid []apitypes.ACLToken, prefix string) int {
	matches := slices.DeleteFunc(slices.Clone(valid), func(t apitypes.ACLToken) bool { return !strings.HasPrefix(t.AccessorID, prefix) })
	if len(matches) != 1 {
		return e.Errorf("Error: %d valid join tokens match: give one ID of `berth join-token list`", len(matches))
	}
	id := matches[0].AccessorID
	if err := e.Agent.ACL().Tokens().Delete(e.Ctx, id); err != nil {
		return aclview.Failed(e, "revoking the join token", err)
	}
	e.Printf("Revoked join token %s. Hosts that have joined with it stay members.", id)
	return 0
}
