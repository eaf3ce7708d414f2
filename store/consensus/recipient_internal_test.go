package consensus

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

func TestRecipient_RefusesRequestsForAnotherServer(t *testing.T) {
	log := entries{}.configure(1, "n1", "n2", "n3").grow(1, 2)
	l, _ := started(t, filled(t, log, 3))
	p := newPeer(t, "n2", 50, l)
	p.envelope.to = "n3"
	wrapped := p.header()
	wrapped.Addr = p.envelope.wrap(wrapped.Addr)
	for what, err := range map[string]error{
		"heartbeat": p.heartbeat(mark{}),
		"append":    p.send(log.last(), 3),
		"vote":      p.askVote(log.end()),
		"snapshot":  p.install(Position{50, 9}, voters("n2", "n3")),
		"pre-vote": p.RequestPreVote("n3", p.target(), &raft.RequestPreVoteRequest{RPCHeader: wrapped, Term: 50},
			new(raft.RequestPreVoteResponse)),
		"transfer": p.TimeoutNow("n3", p.target(), &raft.TimeoutNowRequest{RPCHeader: wrapped}, new(raft.TimeoutNowResponse)),
	} {
		if err == nil || !strings.Contains(err.Error(), "the server with the ID n1") {
			t.Errorf("%s: %v", what, err)
		}
	}
	testutil.Equal(t, l.raft.Load().CurrentTerm(), uint64(1))
}

// Whether or not the other server takes envelopes, this one must not take its own vote for that server's.
func TestRecipient_OwnAddressIsNotAnotherVoter(t *testing.T) {
	for _, older := range []bool{false, true} {
		l, _ := started(t, filled(t, entries{}.configure(1, "n1", "n2", "n3"), 1), func(o *Options) {
			o.IsOlder = func(string) bool { return older }
		})
		from := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n1"), Addr: []byte(l.opt.Addr)}
		req := &raft.RequestVoteRequest{RPCHeader: from, Term: 2, LastLogTerm: 1, LastLogIndex: 1}
		err := raftTransport{l.trans, l}.RequestVote("n2", raft.ServerAddress(l.opt.Addr), req, new(raft.RequestVoteResponse))
		if err == nil || !strings.Contains(err.Error(), "is now the address of") {
			t.Errorf("older %v: %v", older, err)
		}
	}
}

// An earlier release responds to whatever reaches its address.
func TestRecipient_ResponsesOfAnotherServerDoNotCount(t *testing.T) {
	l, _ := started(t, filled(t, entries{}.configure(1, "n1"), 1))
	other := newPeer(t, "n3", 1, l)
	go func() {
		for {
			select {
			case rpc := <-other.Consumer():
				rpc.Respond(map[string]any{"ID": []byte("n3"), "Success": true, "Granted": true}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	trans, addr := raftTransport{l.trans, l}, other.LocalAddr()
	for id, counts := range map[raft.ServerID]bool{"n2": false, "n3": true} {
		for what, err := range map[string]error{
			"append":   trans.AppendEntries(id, addr, &raft.AppendEntriesRequest{}, new(raft.AppendEntriesResponse)),
			"vote":     trans.RequestVote(id, addr, &raft.RequestVoteRequest{}, new(raft.RequestVoteResponse)),
			"pre-vote": trans.RequestPreVote(id, addr, &raft.RequestPreVoteRequest{}, new(raft.RequestPreVoteResponse)),
			"snapshot": trans.InstallSnapshot(id, addr, &raft.InstallSnapshotRequest{}, new(raft.InstallSnapshotResponse),
				strings.NewReader("")),
		} {
			if (err == nil) != counts {
				t.Errorf("%s for %s: %v", what, id, err)
			}
		}
		p, err := trans.AppendEntriesPipeline(id, addr)
		testutil.NoError(t, err)
		_, err = p.AppendEntries(&raft.AppendEntriesRequest{}, new(raft.AppendEntriesResponse))
		testutil.NoError(t, err)
		testutil.Equal(t, (<-p.Consumer()).Response().Success, counts)
		testutil.NoError(t, p.Close())
	}
}

func TestRecipient_OneVoteATermAtAReusedAddress(t *testing.T) {
	log := entries{}.configure(1, "n1", "n2", "n3")
	l, _ := started(t, filled(t, log, 1))
	p := newPeer(t, "n2", 5, l)
	testutil.NoError(t, p.askVote(log.end()))
	p.id = "n3"
	wantError(t, p.askVote(log.end()), errRejected)
}

func TestEnvelope_Format(t *testing.T) {
	e := &envelope{to: "n1", nonVoter: true, mark: mark{Position{2, 3}, 4}}
	const zeros = "\x00\x00\x00\x00\x00\x00\x00"
	want := "berth-to-1:\x01" + zeros + "\x02" + zeros + "\x03" + zeros + "\x04\x00\x02n1rest"
	testutil.Equal(t, string(e.wrap([]byte("rest"))), want)
}

func FuzzUnwrap(f *testing.F) {
	f.Add((&envelope{to: "n1", mark: mark{Position{2, 3}, -4}}).wrap([]byte("rest")))
	f.Add([]byte(envelopePrefix + "short"))
	f.Add([]byte("10.0.0.1:8300"))
	f.Fuzz(func(t *testing.T, b []byte) {
		e, content, err := unwrap(b)
		switch {
		case err != nil:
		case e == nil:
			testutil.Equal(t, bytes.Equal(content, b), true)
		default:
			again, rest, err := unwrap(e.wrap(content))
			testutil.NoError(t, err)
			testutil.Equal(t, *again == *e && bytes.Equal(rest, content), true)
		}
	})
}
