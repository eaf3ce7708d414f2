package recovery

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
)

// seenFrom reads entries such as "a.dc1:data:7". The survey is that of node, in dc1 unless its entry says otherwise.
func seenFrom(node, servers string) Survey {
	states := map[string]State{"silent": Silent, "empty": Empty, "data": HasData, "led": HasLeader}
	s := Survey{Node: node, Datacenter: "dc1", Primary: "dc1", Certified: true}
	for entry := range strings.FieldsSeq(servers) {
		f := append(strings.FieldsFunc(entry, func(r rune) bool { return r == ':' || r == '.' }), "0", "0")
		srv := Server{Node: f[0], Datacenter: f[1], Self: f[0] == node, State: states[f[2]], Refuses: f[2] == "refusing", Cluster: "ID." + f[4] + ".x"}
		_, _ = fmt.Sscan(f[3], &srv.Index)
		if srv.Self {
			s.Datacenter = srv.Datacenter
		}
		s.Servers = append(s.Servers, srv)
	}
	return s
}

func wantDecision(t *testing.T, plan Plan, err error, step Step, pattern string) {
	t.Helper()
	text := fmt.Sprint(strings.Join(plan.Lines, " "), err)
	if plan.Step != step || (step == "") != (err != nil) || !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("got %q, %s\nwant %q, %s", plan.Step, text, step, pattern)
	}
}

func TestDecide(t *testing.T) {
	for _, c := range []struct {
		at, servers string
		step        Step
		says        string
	}{
		{"a", "a.dc1:led b.dc1:silent", "", "^dc1 has a leader"},
		{"a", "a.dc1:data b.dc1:refusing", "", "^b still runs"},
		{"x", "a.dc1:refusing x.dc2:led", "", "^a in dc1 still runs.*-datacenter dc2"},
		{"a", "a.dc1:data b.dc1:led", "", "it works at b"},
		{"a", "a.dc1:led b.dc1:led:1:1", "", "parted this server from b.*keep either"},
		{"a", "a.dc1:data:9 b.dc1:silent c.dc1:empty", Continue, "do not respond: b.*lost their data: c.*a becomes the only"},
		{"a", "a.dc1:data:9 b.dc1:data:8 c.dc1:data:10", Continue, "c has newer data"},
		{"a", "a.dc1:data:9 b.dc1:data:8:1", Continue, "parted this server from b"},
		{"a", "a.dc1:data:9 b.dc1:data:9", Continue, "No server that responds has newer data.*: b"},
		{"a", "a.dc1:empty b.dc1:data:8 c.dc1:data:9", "", "^c still has the data"},
		{"client", "a.dc1:silent b.dc1:empty", Found, "Lost: all keys"},
		{"client", "", "", "berth recover FILE.*berth init"},
		{"client", "a.dc1:silent x.dc2:led", "", "run `berth recover` on x in dc2, and then run `berth init -join TOKEN -datacenter dc1`"},
		{"x", "a.dc1:led x.dc2:led", "", "^dc2 has a leader"},
		{"x", "a.dc1:data x.dc2:led", "", "run `berth recover` on a in dc1"},
		{"x", "a.dc1:silent b.dc1:empty x.dc2:led", Promote, "dc2 becomes the primary"},
		{"x", "a.dc1:silent x.dc2:data y.dc2:silent", Continue, "x becomes the only server of dc2"},
	} {
		t.Run(c.servers, func(t *testing.T) {
			plan, err := Decide(seenFrom(c.at, c.servers))
			wantDecision(t, plan, err, c.step, c.says)
		})
	}
}

func TestBackup_Decide(t *testing.T) {
	for _, c := range []struct {
		servers string
		step    Step
		says    string
	}{
		{"a.dc1:silent b.dc1:empty", Restore, "new becomes the only server of dc1.*ago"},
		{"a.dc1:silent x.dc2:led", Restore, "other datacenters lose"},
		{"a.dc1:data:9", Restore, "older data than the backup: a"},
		{"a.dc1:data:10", "", "^a still has the data"},
		{"a.dc1:data", "", "^a still has the data"},
		{"a.dc1:led:5", "", "has a leader.*snapshot restore"},
		{"a.dc1:silent x.dc2:refusing", "", "older than the certificate authority: x in dc2 still runs.*snapshot restore"},
	} {
		t.Run(c.servers, func(t *testing.T) {
			plan, err := Backup{Index: 10, Time: time.Now()}.Decide(seenFrom("new", c.servers))
			wantDecision(t, plan, err, c.step, c.says)
		})
	}
}

func TestBackup_NamesTheDevicesOfOtherServers(t *testing.T) {
	b := Backup{OnServers: []*berth.ServiceInstance{
		{Node: "a", ID: "consul", Name: "consul"},
		{Node: "a", ID: "nas", Name: "nas", Address: "192.0.2.7"},
		{Node: "a", ID: "web", Name: "web", Meta: map[string]string{berth.MetaSource: berth.SourceDocker}},
		{Node: "NEW", ID: "printer", Name: "printer"}, // only its agent knows whether it is lost
	}}
	plan, err := b.Decide(seenFrom("new", "a.dc1:silent"))
	wantDecision(t, plan, err, Restore, "If a is gone for good.*`berth services register -name nas -address 192.0.2.7`")
	testutil.Equal(t, strings.Count(strings.Join(plan.Lines, " "), "-name"), 1)
}

func TestWatch_OutlastsARestartAndADeadLeader(t *testing.T) {
	const led, lost = "a.dc1:led b.dc1:led", "a.dc1:data b.dc1:silent"
	for _, c := range []struct {
		first, then string
		after       time.Duration
		step        Step
	}{{lost, led, 9 * time.Second, ""}, {led, lost, 3 * time.Second, Continue}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			plan, err := Watch(context.Background(), func() (Survey, error) {
				if time.Since(began) < c.after {
					return seenFrom("a", c.first), nil
				}
				return seenFrom("a", c.then), nil
			}, Decide)
			wantDecision(t, plan, err, c.step, "")
		})
	}
}

// A client that has seen a server's removal does not put that server's authority back into force.
func TestCertify_KeepsWhatAClientKnowsToBeRevoked(t *testing.T) {
	const oldKey, newKey = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=", "AAAAAAAAAAAAAAAAAAAAAA=="
	removed, err := hostcert.Found(hostcert.Identity{Node: "removed", Datacenter: "dc1", Server: true}, oldKey)
	testutil.NoError(t, err)
	later, err := removed.Roster.Edit(func(r *hostcert.Roster) error {
		r.Revoke("dc1", "removed")
		return r.Rotate(newKey)
	})
	testutil.NoError(t, err)
	b := Backup{Datacenter: "dc1", Primary: "dc1", Roster: removed.Roster}
	client := &hostcert.Credentials{Key: hostcert.NewKey(), Grant: hostcert.Grant{Roster: later.ForClient()}}
	b.Learn(client.Roster)
	c, err := b.Certify("client", client, newKey)
	testutil.NoError(t, err)
	testutil.Equal(t, c.Roster.Removed("dc1", "removed"), true)
	testutil.Equal(t, c.Roster.GossipKeys, []string{newKey})
	testutil.Equal(t, c.Roster.AuthorityKey.Public() != removed.Roster.AuthorityKey.Public(), true)
}
