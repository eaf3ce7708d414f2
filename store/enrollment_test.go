package store_test

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const (
	enrollKey    = "YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE="
	enrollNewKey = "YmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmI="
	enrollWait   = 30 * time.Second
)

// enrolling is a cluster whose servers let hosts in. Its API responds with 418 to everything.
func enrolling(t *testing.T, servers int) *testcluster.Cluster {
	return testcluster.New(t, testcluster.Options{Servers: servers, Key: enrollKey, Handler: letHostsIn})
}

func letHostsIn(n *testcluster.Node) http.Handler {
	store.NewEnrollment(n.Store, "consul")
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
}

// issue stores an ACL token that lives for this long, and returns the join token from it.
func issue(t *testing.T, c *testcluster.Cluster, description string, life time.Duration) jointoken.Token {
	t.Helper()
	var made berth.ACLOp
	var cluster string
	testutil.Eventually(t, enrollWait, 50*time.Millisecond, func() (err error) {
		if cluster = c.Nodes[0].Stats()["consul"]["cluster_id"]; cluster == "" {
			return errors.New("no cluster ID")
		}
		made, err = c.Nodes[0].ACLWrite(t.Context(), berth.ACLOp{
			Verb: berth.ACLCreate,
			Token: &berth.ACLToken{
				Description: description, Local: true,
				Created: time.Now().Add(-time.Hour).UnixNano(), Expires: time.Now().Add(life).UnixNano(),
			},
		})
		return err
	})
	var servers []netip.AddrPort
	for _, n := range c.Nodes {
		if n.Addr() != "" {
			servers = append(servers, netip.MustParseAddrPort(n.Addr()))
		}
	}
	issuer := jointoken.Issuer{Cluster: cluster, Accessor: made.Token.AccessorID, SecretID: made.Token.SecretID}
	token, err := issuer.Token(servers, time.Unix(0, made.Token.Expires))
	testutil.NoError(t, err)
	return token
}

func TestJoinToken_OutlivesKeyAndFirstServer(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := enrolling(t, 3)
		token := issue(t, c, jointoken.Description, time.Hour)
		for _, step := range [][2]string{{"install", enrollNewKey}, {"use", enrollNewKey}, {"remove", enrollKey}} {
			testutil.Eventually(t, enrollWait, 50*time.Millisecond, func() error {
				pools, err := c.Nodes[0].Keyring(t.Context(), step[0], step[1], 0, false)
				if lan := pools[len(pools)-1]; lan.Error != "" || lan.NumNodes != 3 {
					return errors.New("not all servers have done it: " + lan.Error)
				}
				return err
			})
		}
		c.Stop(0)
		var got enroll.Cluster
		testutil.Eventually(t, enrollWait, 50*time.Millisecond, func() (err error) {
			got, _, err = enroll.Enroll(t.Context(), token, enroll.Request{Node: "new"})
			return err
		})
		if !slices.Equal(got.Keys, []string{enrollNewKey}) || len(got.Servers) != 3 {
			t.Errorf("%+v", got)
		}
	})
}

func TestJoinToken_ForClientsOnly(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := keyed(t, testcluster.Options{Servers: 1, Clients: 1, Handler: letHostsIn})[0]
		token := issue(t, c, jointoken.ClientDescription, time.Hour)
		host := enroll.Request{Node: "new", CSR: hostcert.NewKey().Request()}
		_, _, err := enroll.Enroll(t.Context(), token, host)
		refusedWith(t, err, "berth operator certificates enable")

		convert(t, c)
		got, _, err := enroll.Enroll(t.Context(), token, host)
		testutil.NoError(t, err)
		_, listed := c.Nodes[0].HostTrust().Roster.Named("dc1", "new")
		if listed || len(got.Keys) > 0 || !got.Ping.Reaches(t.Context(), got.Servers[0].Gossip()) {
			t.Errorf("listed: %v, %+v", listed, got)
		}
		testutil.NoError(t, c.Nodes[0].Register(t.Context(), &berth.Registration{Node: "db", Address: "192.0.2.1"}))
		for _, r := range []struct {
			enroll.Request
			want string
		}{
			{enroll.Request{Node: "new", Server: true}, "admits only clients"},
			{enroll.Request{Node: "new", Datacenter: "dc2"}, "admits only clients"},
			{enroll.Request{Node: "n0"}, "name of a server"},
			{enroll.Request{Node: "N1", Addr: netip.MustParseAddr(c.Nodes[1].IP)}, "already has a member"},
			{enroll.Request{Node: "DB"}, "external services"},
			{enroll.Request{}, "needs a node name"},
		} {
			r.CSR = host.CSR
			_, err := enroll.Certify(t.Context(), token, r.Request)
			refusedWith(t, err, r.want)
		}
		grant, err := enroll.Certify(t.Context(), token, host)
		testutil.NoError(t, err)
		stranger := enroll.Request{Node: "new", CSR: hostcert.NewKey().Request()}
		testutil.NoError(t, enroll.Withdraw(t.Context(), token, stranger)) // has no effect
		got, _, err = enroll.Enroll(t.Context(), token, host)
		if err != nil || !got.KeyListed || grant.Roster.AuthorityKey != nil {
			t.Errorf("%+v, %v", got, err)
		}
	})
}
