package consensus

//lint:file-ignore SA1019 the deprecated fields carry the envelope and the cluster ID

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Raft sends to an address, and counts the response for the server that it believes to be there.
// But addresses are reused. So each request travels in an envelope that names its recipient, and
// each response is compared with that name.

// envelopePrefix begins an envelope. Earlier releases take such a request for one without a cluster ID.
const envelopePrefix = "berth-to-1:"

// envelope is what berth adds to a request.
type envelope struct {
	to       string // node ID
	nonVoter bool   // the sender's configuration has the recipient as a non-voter
	mark     mark   // an entry of the sender's log, see checkHistory; zero if there is none
}

// envelopeHead is the size of the role, the mark and the length of the ID.
const envelopeHead = 1 + 3*8 + 2

// wrap returns the envelope, followed by content.
func (e *envelope) wrap(content []byte) []byte {
	b := make([]byte, 0, len(envelopePrefix)+envelopeHead+len(e.to)+len(content))
	b = append(b, envelopePrefix...)
	role := byte(0)
	if e.nonVoter {
		role = 1
	}
	b = append(b, role)
	for _, n := range []uint64{e.mark.Term, e.mark.Index, uint64(e.mark.appendedAt)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = binary.BigEndian.AppendUint16(b, uint16(len(e.to)))
	return append(append(b, e.to...), content...)
}

var errEnvelope = errors.New("the envelope of a raft request is cut short")

// unwrap undoes wrap. The envelope is nil if there is none.
func unwrap(b []byte) (e *envelope, content []byte, err error) {
	b, wrapped := bytes.CutPrefix(b, []byte(envelopePrefix))
	if !wrapped {
		return nil, b, nil
	}
	if len(b) < envelopeHead {
		return nil, nil, errEnvelope
	}
	head, rest := b[:envelopeHead], b[envelopeHead:]
	n := int(binary.BigEndian.Uint16(head[envelopeHead-2:]))
	if len(rest) < n {
		return nil, nil, errEnvelope
	}
	u := binary.BigEndian.Uint64
	e = &envelope{to: string(rest[:n]), nonVoter: head[0] == 1}
	e.mark = mark{Position{u(head[1:]), u(head[9:])}, int64(u(head[17:]))}
	return e, rest[n:], nil
}

// carrier returns the field of a request that has room for berth's additions. stamped is true for
// the deprecated ones, which also carry the cluster ID.
func carrier(request any) (field *[]byte, stamped bool) {
	switch req := request.(type) {
	case *raft.AppendEntriesRequest:
		return &req.Leader, true
	case *raft.InstallSnapshotRequest:
		return &req.Leader, true
	case *raft.RequestVoteRequest:
		return &req.Candidate, true
	case *raft.RequestPreVoteRequest:
		return &req.Addr, false
	case *raft.TimeoutNowRequest:
		return &req.Addr, false
	}
	return new([]byte), false
}

// seal returns a request with the cluster ID, in its envelope. It is a copy, because raft sends one
// request many times and to several servers.
func seal[Request any](l *Log, to raft.ServerID, request *Request) *Request {
	sealed := *request
	field, stamped := carrier(&sealed)
	if stamped {
		*field = l.stamp(*field)
	}
	if l.opt.IsOlder != nil && l.opt.IsOlder(string(to)) {
		return &sealed
	}
	e := envelope{to: string(to), mark: l.markFor(request)}
	for _, s := range l.configuration() {
		e.nonVoter = e.nonVoter || s.ID == to && s.Suffrage != raft.Voter
	}
	*field = e.wrap(*field)
	return &sealed
}

// unseal takes a request out of its envelope. Requests of earlier releases have none.
func unseal(request any) (e *envelope, err error) {
	field, _ := carrier(request)
	e, *field, err = unwrap(*field)
	return e, err
}

// checkRecipient refuses a request that is meant for another server.
func (l *Log) checkRecipient(request any, e *envelope) error {
	if e != nil && e.to != l.opt.ID || string(header(request).ID) == l.opt.ID {
		return fmt.Errorf("%s is now the address of the server with the ID %s", l.opt.Addr, l.opt.ID)
	}
	return nil
}

// checkResponder turns the response of another server than id into an error. Earlier releases
// respond whomever a request was meant for.
func checkResponder(id raft.ServerID, response raft.WithRPCHeader, err error) error {
	if from := response.GetRPCHeader().ID; err == nil && string(from) != string(id) {
		return fmt.Errorf("the response is from the server with the ID %q", from)
	}
	return err
}
