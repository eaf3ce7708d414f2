package hostcert

import (
	"bytes"
	"crypto/x509"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

const gossipKey, nextGossipKey = "MDEyMzQ1Njc4OWFiY2RlZg==", "ZmVkY2JhOTg3NjU0MzIxMA=="

func server(node string) Identity { return Identity{node, "dc1", true} }
func client(node string) Identity { return Identity{node, "dc1", false} }

// cluster is the view of a first server.
type cluster struct {
	*Credentials
	t *testing.T
}

func newCluster(t *testing.T) cluster {
	c, err := Found(server("s1"), gossipKey)
	testutil.NoError(t, err)
	return cluster{c, t}
}

func (c cluster) edit(change func(*Roster) error) {
	c.t.Helper()
	var err error
	c.Roster, err = c.Roster.Edit(change)
	testutil.NoError(c.t, err)
}

func (c cluster) issue(id Identity) *Credentials {
	key := NewKey()
	grant, err := c.Roster.Issue(id, key.Public())
	testutil.NoError(c.t, err)
	return &Credentials{Key: key, Grant: grant}
}

func (c cluster) join(id Identity) *Credentials {
	host := c.issue(id)
	c.edit(func(r *Roster) error { return r.List(Host{Identity: id, Key: host.Key.Public()}, true) })
	return host
}

func (c cluster) remove(node string) {
	c.edit(func(r *Roster) error {
		r.Revoke("dc1", node)
		return r.Rotate(nextGossipKey)
	})
}

// sees checks whom a host takes a peer for: an Identity, or an error.
func sees(t *testing.T, host, peer *Credentials, want any) {
	t.Helper()
	own, err := NewTrust(*host)
	testutil.NoError(t, err)
	theirs, err := NewTrust(*peer)
	testutil.NoError(t, err)
	chain, err := x509.ParseCertificates(bytes.Join(theirs.Chain.Certificate, nil))
	testutil.NoError(t, err)
	if got, err := own.Identify(chain); want != any(got.Identity) && want != any(err) {
		t.Errorf("%s sees %+v, %v; want %v", own.Self.Node, got.Identity, err, want)
	}
}

func TestClient_CannotMakeItselfAServer(t *testing.T) {
	c := newCluster(t)
	host := c.join(client("c1"))
	if _, err := host.Roster.Issue(server("c1"), host.Key.Public()); err == nil {
		t.Error("a client has issued a certificate")
	}
	for want, key := range map[any]Key{client("c1"): host.Key, ErrUnknown: NewKey()} {
		der, err := host.Key.sign(hostTemplate(server("s1")), key.Public())
		testutil.NoError(t, err)
		forged := &Credentials{Key: key, Grant: Grant{der, host.Roster}}
		forged.Roster.Endorsements = [][]byte{host.Certificate}
		sees(t, c.Credentials, forged, want)
	}
	sees(t, c.Credentials, newCluster(t).Credentials, ErrUnknown)
}

func TestRemovedServer_CannotUseTheAuthorityItHad(t *testing.T) {
	c := newCluster(t)
	removed, wasOff := cluster{c.join(server("s2")), t}, c.join(client("c1"))
	c.remove("s2")
	sees(t, c.Credentials, removed.Credentials, ErrRevoked)
	sees(t, c.Credentials, removed.issue(server("s9")), ErrUnknown)
	sees(t, c.join(client("c2")), removed.Credentials, ErrRevoked)

	for range maxEndorsements - 1 {
		c.join(server("s2"))
		c.remove("s2")
	}
	newest := c.join(server("s3"))
	sees(t, wasOff, newest, server("s3"))
	sees(t, newest, wasOff, client("c1"))
}

func TestClient_KnowsTheClientsOfAFormerAuthority(t *testing.T) {
	c := newCluster(t)
	removed, cutOff := cluster{c.join(server("s2")), t}, c.join(client("c1"))
	c.remove("s2")
	neighbour := c.join(client("c2"))
	sees(t, neighbour, cutOff, client("c1"))
	sees(t, neighbour, removed.issue(client("c1")), ErrUnknown)
	c.remove("c1")
	sees(t, c.join(client("c3")), cutOff, ErrRevoked)

	stored, err := Load("testdata/carried", nil)
	testutil.NoError(t, err)
	testutil.Equal(t, stored.Roster.Carried[0].Identity, client("c1"))
}

func TestRevoke_KeepsTheAuthorityOnlyForAListedClient(t *testing.T) {
	c := newCluster(t)
	listed, unlisted := c.join(client("c1")), c.issue(client("c2"))
	c.remove("C1")
	c.remove("c1")
	sees(t, c.Credentials, listed, ErrRevoked)
	sees(t, c.Credentials, unlisted, client("c2"))
	c.remove("c2")
	sees(t, c.Credentials, unlisted, ErrUnknown)

	demoted := cluster{c.join(server("s2")), t}
	c.edit(func(r *Roster) error { return r.List(Host{Identity: client("s2"), Key: demoted.Key.Public()}, true) })
	sees(t, c.Credentials, demoted.Credentials, client("s2"))
	c.remove("s2")
	sees(t, c.Credentials, demoted.issue(server("s9")), ErrUnknown)
}

func TestList_Namesakes(t *testing.T) {
	c := newCluster(t)
	first := c.join(client("c1"))
	for node, replace := range map[string]bool{"S1": true, "c1": false} {
		err := c.Roster.List(Host{Identity: client(node), Key: NewKey().Public()}, replace)
		if err == nil || !strings.Contains(err.Error(), "berth remove "+strings.ToLower(node)) {
			t.Errorf("a client takes the name %s: %v", node, err)
		}
	}
	c.join(Identity{Node: "c1", Datacenter: "dc2"})
	sees(t, c.Credentials, first, client("c1"))
	c.join(client("c1"))
	sees(t, c.Credentials, first, ErrRevoked)
	err := c.Roster.List(Host{Identity: client("c3"), Key: first.Key.Public()}, true)
	testutil.Equal(t, errors.Is(err, ErrRevoked), true)
}

func TestEdit_ANewClientIsNoNewsForClients(t *testing.T) {
	c := newCluster(t)
	before := c.Roster
	c.join(client("c1"))
	testutil.Equal(t, c.Roster.Supersedes(before.ID, before.Serial), true)
	testutil.Equal(t, c.Roster.ForClient(), before.ForClient())
	c.join(server("s2"))
	testutil.Equal(t, c.Roster.ForClient().Supersedes(before.ID, before.Serial), true)
	testutil.Equal(t, len(before.Hosts), 1)
}

func TestForClient_RefusesAReplacedClientAndTakesItsSuccessor(t *testing.T) {
	c := newCluster(t)
	neighbour, replaced := c.join(client("c1")), c.join(client("c2"))
	successor := c.join(client("c2"))
	testutil.Equal(t, c.Roster.ForClient().Improves(neighbour.Roster), true)
	neighbour.Roster = c.Roster.ForClient()
	sees(t, neighbour, replaced, ErrRevoked)
	sees(t, neighbour, successor, client("c2"))
}

func TestAbsorb_BringsTheHostsOfALostCluster(t *testing.T) {
	lost, c := newCluster(t), newCluster(t)
	old, removed := lost.join(client("c1")), lost.join(client("c2"))
	lost.remove("c2")
	backup := lost.Roster
	later := lost.join(client("c3"))
	restore := func(r *Roster) error { return r.Absorb(backup) }
	c.edit(restore)
	sees(t, old, c.Credentials, server("s1"))
	sees(t, c.Credentials, old, client("c1"))
	sees(t, c.Credentials, later, client("c3"))
	sees(t, c.Credentials, removed, ErrRevoked)
	sees(t, c.Credentials, lost.Credentials, ErrRevoked)
	testutil.Equal(t, c.Roster.Supersedes(lost.Roster.ID, lost.Roster.Serial), true)

	c.remove("c1")
	c.edit(restore)
	sees(t, c.Credentials, old, ErrRevoked)
}

func TestLoad_Version1(t *testing.T) {
	c, err := Load("testdata", nil)
	testutil.NoError(t, err)
	sees(t, c, cluster{c, t}.issue(client("new")), client("new"))
	text, err := os.ReadFile("testdata/credentials.json")
	testutil.NoError(t, err)
	testutil.Equal(t, string(c.encode()), string(text))
}

func FuzzLoad(f *testing.F) {
	text, err := os.ReadFile("testdata/credentials.json")
	testutil.NoError(f, err)
	f.Add(text)
	f.Add([]byte(`{"Version":1,"Key":"AA==","Roster":{}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		dir := t.TempDir()
		testutil.NoError(t, os.WriteFile(dir+"/credentials.json", text, 0o600))
		if c, err := Load(dir, nil); err == nil {
			key, err := RequestedKey(c.Key.Request())
			testutil.NoError(t, err)
			testutil.Equal(t, key, c.Key.Public())
		}
	})
}

func TestRevoke_CoversANamesakeThatWasNeverListed(t *testing.T) {
	c := newCluster(t)
	c.join(client("c1"))
	reinstalled := c.issue(client("c1")) // while the primary datacenter was down
	sees(t, c.Credentials, reinstalled, client("c1"))
	c.remove("c1")
	sees(t, c.Credentials, reinstalled, ErrUnknown)
	sees(t, c.Credentials, c.join(client("c1")), client("c1"))
}

func TestRotate_EndsTheAuthorityOfAFormerServer(t *testing.T) {
	for _, demoted := range []bool{true, false} {
		c := newCluster(t)
		former, next := cluster{c.join(server("s2")), t}, Host{Identity: server("s2"), Key: NewKey().Public()}
		if demoted {
			next = Host{Identity: client("s2"), Key: former.Key.Public()}
		}
		c.edit(func(r *Roster) error { return errors.Join(r.List(next, true), r.Rotate(nextGossipKey)) })
		sees(t, c.Credentials, former.issue(server("s9")), ErrUnknown)
	}
}

func TestClock_DoesNotMatter(t *testing.T) {
	c := newCluster(t)
	unlisted := c.issue(client("c1"))
	c.join(client("c2"))
	before := c.Roster
	synctest.Test(t, func(t *testing.T) { // its clock begins in the year 2000
		sees(t, c.Credentials, unlisted, client("c1"))
		c.remove("c2")
		testutil.Equal(t, c.Roster.Supersedes(before.ID, before.Serial), true)
		time.Sleep(100 * 365 * 24 * time.Hour)
		sees(t, c.Credentials, unlisted, client("c1"))
	})
}
