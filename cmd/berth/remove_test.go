package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
)

// certifyHosts gives the hosts the credentials that `berth init` would, and starts them.
func certifyHosts(t *testing.T, hosts ...*memberHost) {
	t.Helper()
	roster, err := hostcert.NewRoster([]string{memberKey})
	testutil.NoError(t, err)
	keys := make([]hostcert.Key, len(hosts))
	for i, h := range hosts {
		id := hostcert.Identity{Node: h.name, Datacenter: "dc1", Server: slices.Contains(h.args, "-server")}
		if slices.Contains(h.args, "dc2") {
			id.Datacenter = "dc2"
		}
		keys[i] = hostcert.NewKey()
		testutil.NoError(t, roster.List(hostcert.Host{Identity: id, Key: keys[i].Public()}, false))
	}
	roster.Exposed = hosts[0].exposed
	for i, h := range hosts {
		grant, err := roster.Issue(roster.Hosts[i].Identity, keys[i].Public())
		testutil.NoError(t, err)
		testutil.NoError(t, (&hostcert.Credentials{Key: keys[i], Grant: grant}).Save(h.dir))
		h.start()
	}
	for _, h := range hosts {
		h.soon("catalog nodes", 0, h.ip)
	}
}

func (h *memberHost) roster() *hostcert.Roster {
	c, err := hostcert.Load(h.dir, slog.New(slog.DiscardHandler))
	testutil.NoError(h.t, err)
	return c.Roster
}

func (h *memberHost) rootToken() string {
	text, err := os.ReadFile(datadir.CLIToken.In(h.dir).Path)
	testutil.NoError(h.t, err)
	return strings.TrimSpace(string(text))
}

// refusesToken runs a command over the HTTP port, where the agent adds no token.
func (h *memberHost) refusesToken(token, command, why string) {
	h.t.Helper()
	(&liveAgent{t: h.t, addr: h.ip + ":18500", token: token}).soonSays(command, 1, why)
}

func TestRemove_Clients(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	s := newMemberHost(t, "server", "-server", "-bootstrap")
	live, dead := newMemberHost(t, "live", "-retry-join", s.ip), newMemberHost(t, "dead", "-retry-join", s.ip)
	away := newMemberHost(t, "away", "-retry-join", s.ip)
	s.exposed = true
	certifyHosts(t, s, live, dead, away)
	s.now("remove live", 1, "new backup")
	s.now("keyring -rotate", 0, "new backup")
	s.now("keyring -rotate", 0, "!backup")
	away.now("leave", 0)
	<-away.ended
	onLive := &liveAgent{t: t, addr: live.ip + ":18500", token: s.rootToken()}
	onLive.want("services", "register", "-name", "web")
	onLive.want("services", "register", "-name", "db")
	s.now("services register -name web", 0)
	s.soon("catalog nodes -service web", 0, s.ip, live.ip)
	s.soon("catalog services", 0, "db")
	s.now("join-token create", 0)
	token := live.rootToken()

	promoted := filepath.Join(t.TempDir(), "server.yaml")
	testutil.NoError(t, os.WriteFile(promoted, []byte("server: true\ndata_dir: "+live.dir), 0o600))
	testutil.Equal(t, strings.Contains(berthCommand(t, nil, "", "validate", promoted).stderr, "client's certif"), true)

	s.now("remove", 1, "one node")
	s.now("remove life", 1, "did you mean live?")
	s.now("remove -datacenter dc9 live", 1, "did you mean -datacenter dc1 live?")
	s.now("remove -yes server", 1, "only voting server")
	live.refusesToken(s.rootToken(), "remove -yes dead", "on a server that stays: server")
	s.refusesToken(token, "remove -yes dead", "operator:write")
	s.now(`acl policy create -name operator -rules operator="write"`, 0)
	s.now("acl token create -policy-name operator -secret "+rootSecret, 0)
	s.refusesToken(rootSecret, "remove -yes dead", "acl:write")
	plan := s.now("remove LIVE", 1, "client live (alive)", "last instance: db A valid", "add -yes", "!vote")
	s.now(regexp.MustCompile(`join-token revoke \S+`).FindString(plan), 0)

	screen, keyboard := terminal(t)
	_, err := keyboard.WriteString("n\n")
	testutil.NoError(t, err)
	var out strings.Builder
	onServer := &liveAgent{addr: s.ip + ":18500", token: s.rootToken()}
	testutil.Equal(t, run([]string{"berth", "remove", "live"}, onServer.environ(), screen, &out, &out), 1)
	testutil.Equal(t, strings.HasSuffix(out.String(), "Remove live? [y/N] Nothing was changed.\n"), true)

	dead.powerOff()
	s.now("remove live -yes", 0, "Removed live.", "berth host uninstall", "!join token", "!backup")
	s.now("catalog services", 0, "!db")
	s.refusesToken(token, "catalog nodes", "ACL not found")
	live.soon("health", 1, "was removed", "berth init -join", "berth host uninstall")
	live.now("join "+s.ip, 1, "berth init -join")
	metrics := onLive.get("/v1/agent/metrics?format=prometheus&token=" + live.rootToken())
	testutil.Equal(t, strings.Contains(metrics, "go_goroutines"), true)
	testutil.Equal(t, strings.Contains(metrics, "berth_problem"), false)
	testutil.Equal(t, slices.Contains(s.roster().GossipKeys, live.roster().GossipKeys[0]), false)

	s.soon("doctor", hasProblems, "berth remove dead")
	s.soon("remove dead", 1, "(failed)") // doctor may know before gossip
	s.now("remove -yes dead", 0, "(failed)", "!leave", "!uninstall")
	s.now("doctor", 0)
	s.now("remove -yes dead", 0, "(gone)")
	dead.start().soon("doctor", hasProblems, "dead is out of its cluster")
	s.now("members", 0, "!"+live.ip+":", "!"+dead.ip+":")

	away.start().soon("health", 1, "has left") // and has missed three keys
	away.now("join "+s.ip, 0)
	away.soon("doctor", 0)
}

func TestRemove_Servers(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := newMemberHost(t, "a", "-server", "-bootstrap")
	joining := []string{"-server", "-bootstrap-expect", "0", "-retry-join", a.ip}
	b, c := newMemberHost(t, "b", joining...), newMemberHost(t, "c", joining...)
	client := newMemberHost(t, "client", "-retry-join", a.ip)
	certifyHosts(t, a, b, c, client)
	b.soon("operator autopilot state", 0, "Failure Tolerance: 1")
	tokens := []string{a.rootToken(), b.rootToken(), c.rootToken(), client.rootToken()}
	a.now("remove -yes a", 1, "a is this host", "b, c")

	c.powerOff()
	b.now("remove -yes a", 1, "break the quorum", "start or remove c")
	b.now("remove -yes c", 0, "remove its vote", "knew all other ACL tokens", "Two servers remain", "new backup")
	b.now("remove -yes a", 0, "Removed a.") // the leader
	b.now("doctor", 0)
	client.soon("doctor", 0)
	for _, list := range []string{"members", "members -wan", "operator raft list-peers"} {
		b.now(list, 0, "!"+a.ip+":", "!"+c.ip+":")
	}
	for _, token := range tokens {
		b.refusesToken(token, "catalog nodes", "ACL not found")
	}
	a.soon("doctor", hasProblems, "was removed")
	testutil.Equal(t, slices.Equal(a.roster().AuthorityKey, b.roster().AuthorityKey), false)

	// The client's retry_join names only a. It boots first, and the server does not remember it.
	client.powerOff()
	b.powerOff()
	testutil.NoError(t, os.Remove(filepath.Join(b.dir, datadir.LANMembers.Name)))
	client.start().soon("health", 1, "check retry_join")
	b.start()
	client.soon("health", 0)
}

func TestRemove_AnotherDatacenter(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	far := newMemberHost(t, "far", "-server", "-bootstrap", "-datacenter", "dc2")
	near := newMemberHost(t, "near", "-server", "-bootstrap", "-retry-join-wan", far.ip)
	c1 := newMemberHost(t, "c1", "-datacenter", "dc2", "-retry-join", far.ip)
	c2 := newMemberHost(t, "c2", "-datacenter", "dc2", "-retry-join", far.ip)
	certifyHosts(t, near, far, c1, c2)
	near.soon("remove -yes -datacenter dc2 c1", 1, "in dc2, on a server that stays: far")
	near.now("remove c2", 1, "run `berth remove c2` there, on a server that stays: far", "!did you mean")
	near.now("failover web dc2", 0)
	near.now("remove -datacenter dc2 far", 1, "berth failover -remove web")
	near.now("failover -remove web", 0)
	far.soon("remove -yes -datacenter dc1 near", 1, "primary datacenter")
	far.now("remove -yes far", 1, "run in dc1: berth remove -datacenter dc2 far")

	near.powerOff()
	far.now("remove -yes c1", 1, "nothing was changed")
	near.start()
	far.soon("remove c1", 1, "(alive)")
	far.now("remove -yes c1", 0)
	near.now("doctor", 0)

	near.soon("acl token list", 0, "far of dc2", "c2 of dc2")
	near.now("remove -yes -datacenter dc2 far", 0, "retires that datacenter", "(c2), with: berth remove -datacenter dc2")
	near.now("remove -datacenter dc2 c2", 1, "To remove the client c2")
	near.now("remove -yes -datacenter dc2", 0, "its hosts (c2)", "Removed datacenter dc2.")
	near.now("catalog datacenters", 0, "!dc2")
	near.now("acl token list", 0, "!of dc2") // a random ID can contain dc2
	far.soon("doctor", hasProblems, "was removed")
	near.now("doctor", 0)
	near.now("health", 0, "!WAN join")
}

func TestRemove_WithoutCertificates(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	s := newMemberHost(t, "s", "-server", "-bootstrap").start()
	var clients []*memberHost
	for _, name := range []string{"live", "dead", "stays"} {
		clients = append(clients, newMemberHost(t, name, "-retry-join", s.ip).start())
	}
	s.soon("catalog nodes", 0, "live", "dead", "stays")
	clients[1].powerOff()
	s.soon("members -status failed", 0, "dead")
	s.soon("watch -type checks -state critical", 0, "dead")
	s.now("remove live", 1, "(dead)", "!rotate")
	for _, h := range []*memberHost{s, clients[0], clients[2]} {
		h.powerOff()
	}
	for _, h := range []*memberHost{s, clients[0], clients[2]} {
		h.start()
	}
	s.soon("members", 0, clients[0].ip+":", clients[2].ip+":", "!dead") // only the catalog remembers it
	s.soon("remove live", 1, "(alive)")
	clients[0].soon("health", 0)
	s.now("remove -yes live", 0, "keeps a valid gossip key", "(dead)", "berth operator certificates enable", "!rotate")
	clients[0].soon("health", 1, "was removed")
	s.now("remove -yes dead", 0, "rotate the gossip key", "berth operator certificates enable")
	s.soon("keyring -list", 0, "!"+memberKey, "[2/2]") // replies count for only 16 gossip intervals
	clients[2].now("doctor", 0)
}

func TestRemove_SeveralClients(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	s := newMemberHost(t, "server", "-server", "-bootstrap")
	hosts := []*memberHost{s}
	for _, name := range []string{"one", "two", "away"} {
		hosts = append(hosts, newMemberHost(t, name, "-retry-join", s.ip))
	}
	certifyHosts(t, hosts...)
	for _, h := range hosts[1:3] {
		(&liveAgent{t: t, addr: h.ip + ":18500", token: s.rootToken()}).want("services", "register", "-name", "web")
		s.soon("catalog nodes -service web", 0, h.ip)
	}
	token := hosts[2].rootToken()
	s.now("remove -yes one twoo", 1, "nothing was changed", "did you mean two?")
	s.now("remove -yes one server", 1, "nothing was changed", "`berth remove server`")
	s.now("remove -yes -datacenter dc2 one two", 1, "on a server there")
	s.now("remove -yes -silent-for 1h one", 1, "not both")
	s.now("remove -yes -silent-for -1h", 1, "such as 24h")
	s.now("remove -yes -silent-for 24", 1, "silent-for")
	s.now("remove -yes -silent-for 0s", 0, "no client to remove")
	s.refusesToken(token, "remove -yes one two", "operator:write")
	testutil.Equal(t, s.roster().GossipKeys, []string{memberKey})

	hosts[3].now("leave", 0)
	<-hosts[3].ended
	s.soon("remove -silent-for 0s", 1, "1 client (away)", "add -yes")
	s.now("remove -yes -silent-for 1d", 0, "no client to remove", "Absent clients that stay: 1")
	s.now("remove -yes -silent-for 0s", 0, "Removed 1 client.")
	s.now("remove two one ONE -yes", 0, "2 clients (one, two)", "last instance: web", "Removed 2 clients.")
	s.refusesToken(token, "catalog nodes", "ACL not found")
	s.now("doctor", 0)

	environ := append((&liveAgent{addr: s.ip + ":18500", token: s.rootToken()}).environ(), noColour)
	s.now("operator certificates list", 0, "away dc1 client revoked", "!not shown")
	mustShow(t, onTerminal(t, "operator certificates list -verbose", environ...), "away dc1 client revoked")
	screen := onTerminal(t, "operator certificates list", environ...)
	mustShow(t, screen, "server dc1 server valid", "not shown: 3")
	testutil.Equal(t, strings.Contains(screen, "client"), false)
}
