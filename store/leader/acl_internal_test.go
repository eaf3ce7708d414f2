package leader

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/consensus"
	"berth/store/member"
)

func TestAgreedMode(t *testing.T) {
	server := func(id, mode string, status berth.MemberStatus) member.Server {
		return member.Server{ID: id, ACL: mode, Status: status}
	}
	a, b := server("a", berth.ACLDeny, berth.MemberAlive), server("b", berth.ACLDeny, berth.MemberAlive)
	for _, c := range []struct {
		name     string
		servers  []member.Server
		expected []consensus.Server
		mode     string
		known    bool
	}{
		{"all want the same", []member.Server{a, b}, []consensus.Server{{ID: "a"}, {ID: "b"}}, berth.ACLDeny, true},
		{"one wants none", []member.Server{a, b, server("c", "", berth.MemberAlive)}, nil, "", true},
		{"nobody wants any", []member.Server{server("c", "", berth.MemberAlive)}, nil, berth.ACLOff, true},
		{"a dead server has no say", []member.Server{a, server("c", berth.ACLAllow, berth.MemberFailed)}, nil, berth.ACLDeny, true},
		{"gossip has not met a server yet", []member.Server{a}, []consensus.Server{{ID: "a"}, {ID: "b"}}, "", false},
		{"gossip has not started", nil, nil, "", false},
	} {
		mode, known := agreedMode(c.servers, c.expected)
		if mode != c.mode || known != c.known {
			t.Errorf("%s: %q, %v, want %q, %v", c.name, mode, known, c.mode, c.known)
		}
	}
}

func TestDifference(t *testing.T) {
	policy := func(id, rules string, index uint64) berth.ACLOp {
		return berth.ACLOp{Verb: berth.ACLUpdate, Policy: &berth.ACLPolicy{ID: id, Rules: rules, ModifyIndex: index}}
	}
	token := func(id string, expires int64) berth.ACLOp {
		return berth.ACLOp{Verb: berth.ACLUpdate, Token: &berth.ACLToken{AccessorID: id, Expires: expires}}
	}
	own := []berth.ACLOp{
		policy("same", "r", 7), policy("changed", "old", 7), policy("own", "", 7), policy(berth.ACLManagementID, "", 7), token("same", 0), token("own", 0), token("over", 5),
	}
	theirs := []berth.ACLOp{policy("same", "r", 99), policy("changed", "new", 99), token("same", 0), token("new", 0), token("over there", 5)}
	changes, unknown := difference(own, theirs, 10)
	testutil.Equal(t, unknown, 3) // the changed policy would be lost too
	testutil.Equal(t, changes, []berth.ACLOp{
		theirs[1], theirs[3],
		{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: "own"}},
		{Verb: berth.ACLDelete, Policy: &berth.ACLPolicy{ID: berth.ACLManagementID}}, // back to what every cluster has
		{Verb: berth.ACLDelete, Policy: &berth.ACLPolicy{ID: "own"}},
	})
	if changes, _ = difference(theirs, theirs, 10); len(changes) > 0 {
		t.Errorf("no difference gives %+v", changes)
	}
}
