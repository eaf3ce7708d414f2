package rafthistory

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"berth/internal/join/clusterid"
	"berth/internal/testkit/testutil"
)

// of returns a server in the cluster of the voters, of which the first leads.
func of(name string, voters ...string) Server {
	s := Server{Name: name, ID: name, Addr: name, Cluster: "id-" + voters[0], Leader: voters[0], Durable: true}
	for _, v := range voters {
		s.Peers = append(s.Peers, Peer{v, v, true})
	}
	return s
}

func lone(name string, data ...string) Server {
	s := of(name, name)
	s.UserData = data
	return s
}

func empty(name string) Server { return Server{Name: name, ID: name, Addr: name, Empty: true} }

func legacy(name, leader string, peers ...string) Server {
	s := Server{Name: name, ID: name, Addr: name, Leader: leader, Legacy: true}
	for _, p := range peers {
		s.Peers = append(s.Peers, Peer{Addr: p, Voter: true})
	}
	return s
}

func (p Plan) String() string {
	var words []string
	for what, servers := range map[string][]Server{"admit": p.Admit, "foreign": p.Foreign, "hold": p.Held} {
		for _, s := range servers {
			words = append(words, what+" "+s.Name)
		}
	}
	if p.Join != nil {
		words = append(words, "join "+p.Join.Name)
	}
	slices.Sort(words)
	return strings.Join(words, ", ")
}

func TestDecide(t *testing.T) {
	inMemory, returning, fork := lone("a"), of("c", "a", "b"), of("c", "c", "d")
	inMemory.Durable, returning.Leader, fork.Cluster = false, "", "id-a"
	unasked, inviting, bound := lone("z"), lone("b", "keys"), empty("c")
	unasked.Unasked, inviting.Invites, bound.Joins = true, true, "id-a"
	wiped, recovered, ahead := lone("z"), lone("b"), of("c", "c", "d")
	wiped.Unasked, wiped.Cluster, recovered.Cluster = true, "new", clusterid.Recovered("id-a", []string{"b"}, false, clusterid.Point{})
	ahead.Cluster, ahead.Leader, ahead.Applied = "id-a", "", 99
	for name, tc := range map[string]struct {
		servers       []Server // the first one decides
		want, problem string
	}{
		"data wins at once":          {[]Server{lone("a"), lone("b", "keys")}, "foreign b, join b", ""},
		"a cluster wins":             {[]Server{lone("a"), of("b", "b", "c")}, "foreign b, join b", ""},
		"both have data":             {[]Server{lone("a", "tokens"), lone("b", "keys")}, "foreign b", "b (cluster id-b, keys)"},
		"two clusters":               {[]Server{of("a", "a", "b"), of("c", "c", "d")}, "foreign c", "cluster conflict"},
		"the third is missing":       {[]Server{lone("b"), lone("a")}, "foreign a", "2 of 3"},
		"an empty one waits":         {[]Server{lone("a"), empty("b")}, "hold b", "2 of 3"},
		"data needs no third":        {[]Server{lone("a", "keys"), empty("b")}, "admit b", ""},
		"no files to keep":           {[]Server{inMemory, lone("b", "keys")}, "foreign b", "cluster conflict"},
		"a member returns":           {[]Server{of("a", "a", "b"), returning}, "admit c", ""},
		"met by accident":            {[]Server{unasked, lone("b", "keys")}, "foreign b", "set retry_join"},
		"invited":                    {[]Server{unasked, inviting}, "foreign b, join b", ""},
		"the unasked one stays":      {[]Server{lone("a"), lone("b"), unasked}, "foreign b, foreign z, join z", ""},
		"it gave way to this":        {[]Server{lone("a", "keys"), lone("b", "keys"), bound}, "admit c, foreign b", "conflict"},
		"it gave way to another":     {[]Server{lone("b", "keys"), bound}, "", ""},
		"old may be empty":           {[]Server{lone("a"), legacy("b", "b", "b"), empty("c")}, "foreign b, hold c", "Upgrade"},
		"a fork":                     {[]Server{of("a", "a", "b"), fork}, "foreign c", "cluster conflict"},
		"a wiped first server":       {[]Server{wiped, of("b", "b", "c", "z")}, "foreign b, join b", ""},
		"a recovery never gives way": {[]Server{recovered, of("a", "a", "b", "c")}, "foreign a", ""},
		"left out of a recovery":     {[]Server{of("a", "a", "b", "c"), recovered}, "foreign b", ""},
		"the leader is an old copy":  {[]Server{lone("a", "keys"), ahead}, "foreign c", "cluster conflict"},
		"an old member returns":      {[]Server{of("a", "a", "b"), legacy("c", "", "b", "c")}, "admit c", ""},
		"an old lone one":            {[]Server{of("a", "a", "b"), legacy("c", "c", "c", "a")}, "foreign c", "Upgrade"},
		"a stray blocks no replacement": {
			[]Server{of("a", "a", "b"), lone("x", "keys"), empty("c")}, "admit c, foreign x", "cluster conflict",
		},
		"a stray takes no replacement": {
			[]Server{lone("x", "keys"), of("a", "a", "b"), empty("c")}, "foreign a, hold c", "cluster conflict",
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := View{Self: tc.servers[0], Others: tc.servers[1:], Expect: 3, NeverShared: true}
			plan := Decide(v)
			testutil.Equal(t, plan.String(), tc.want)
			if got := plan.Problem(v).String(); !strings.Contains(got, tc.problem) || tc.problem == "" && got != "" {
				t.Errorf("problem %q, want %q", got, tc.problem)
			}
		})
	}
}

// Lone and empty servers start and decide in any order, and end in the cluster that has the data.
func TestDecide_ConvergesInAnyOrder(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		servers := make([]Server, 2+r.IntN(4))
		for i := range servers {
			servers[i] = lone(fmt.Sprint("s", i))
			if servers[i].Instances = r.IntN(3); i > 0 && r.IntN(4) == 0 {
				servers[i] = empty(servers[i].Name)
			}
		}
		hasData := r.IntN(3) > 0
		if hasData {
			servers[0].UserData = []string{"keys"}
		}
		r.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
		for step := range 300 {
			running := servers[:min(len(servers), 1+step/8)]
			act(running, r.IntN(len(running)), len(servers))
		}
		for _, s := range servers {
			if s.Empty || s.Cluster != servers[0].Cluster || hasData && s.Cluster != "id-s0" {
				t.Fatalf("seed %d ends with %+v", seed, servers)
			}
		}
	}
}

// act carries out the plan of one server, if it leads.
func act(servers []Server, i, expect int) {
	self := &servers[i]
	if self.Leader != self.Addr {
		return
	}
	others := slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return s.Cluster == self.Cluster })
	plan := Decide(View{Self: *self, Others: others, Expect: expect, NeverShared: self.lone()})
	for _, added := range plan.Admit {
		self.Peers = append(self.Peers, Peer{added.ID, added.Addr, true})
		at := slices.IndexFunc(servers, func(s Server) bool { return s.ID == added.ID })
		servers[at] = of(added.Name, self.Name, added.Name)
	}
	if plan.Join != nil {
		*self = empty(self.Name)
	}
}
