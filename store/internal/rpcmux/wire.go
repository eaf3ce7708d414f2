// Package rpcmux multiplexes short HTTP requests between two agents on one connection, and writes many of them in one
// system call. HTTP/2 in Go needs several system calls and goroutines for each, which costs more than the work of most
// requests. The protocol's name on the wire and in the log is "express": see "Express connections" in store/DESIGN.md.
package rpcmux

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
)

// A frame has 4 bytes for the length of its payload, its kind, 8 bytes for the number of its call, and the payload.
const (
	kindPing    = 1 // the server's first frame; then both ends send one every tick
	kindRequest = 2 // a whole request
	kindPiece   = 3 // of a response; the first one begins with the status and the header
	kindLast    = 4 // the last piece
	kindCredit  = 5 // the client has read a piece
	kindCancel  = 6 // the sender has given the call up
	kindGoAway  = 7 // the server runs no call after this one

	frameHeadSize = 13
	maxPayload    = 16 << 20 // a response's header has no other limit
	maxRequest    = 32 << 10
	pieceSize     = 32 << 10
	window        = 16 // pieces of one response that the client has not read
)

var errProtocol = errors.New("the peer broke the protocol of express connections")

type frame struct {
	kind    byte
	call    uint64
	payload []byte
}

func appendFrame(b []byte, f frame) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.payload)))
	b = binary.BigEndian.AppendUint64(append(b, f.kind), f.call)
	return append(b, f.payload...)
}

func readFrame(in *bufio.Reader, limit uint32) (frame, error) {
	head, err := in.Peek(frameHeadSize)
	if err != nil {
		return frame{}, err
	}
	size := binary.BigEndian.Uint32(head)
	if size > limit {
		return frame{}, errProtocol
	}
	f := frame{kind: head[4], call: binary.BigEndian.Uint64(head[5:]), payload: make([]byte, size)}
	_, _ = in.Discard(frameHeadSize) // they are buffered
	_, err = io.ReadFull(in, f.payload)
	return f, err
}

// A message begins with 4 bytes for the length of its head, which is a list of strings, each after its length as a
// varint. The first ones are method, URI and host, or the status. Names and values of the header follow in turns.

// appendHead appends the beginning of a message. Its body may follow.
func appendHead(b []byte, header http.Header, first ...string) []byte {
	start := len(b)
	b = append(b, 0, 0, 0, 0)
	for _, s := range first {
		b = appendString(b, s)
	}
	for name, values := range header {
		for _, value := range values {
			b = appendString(appendString(b, name), value)
		}
	}
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	return b
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// parseMessage splits a message that has n strings before its header.
func parseMessage(message []byte, n int) (first []string, header http.Header, body []byte, err error) {
	if len(message) < 4 || uint64(binary.BigEndian.Uint32(message)) > uint64(len(message)-4) {
		return nil, nil, nil, errProtocol
	}
	end := 4 + int(binary.BigEndian.Uint32(message))
	text := string(message[:end]) // one copy for all strings
	all := make([]string, 0, 20)
	for at := 4; at < end; {
		size, width := binary.Uvarint(message[at:end])
		if at += width; width <= 0 || size > uint64(end-at) {
			return nil, nil, nil, errProtocol
		}
		all = append(all, text[at:at+int(size)])
		at += int(size)
	}
	if len(all) < n || (len(all)-n)%2 != 0 {
		return nil, nil, nil, errProtocol
	}
	header = make(http.Header, (len(all)-n)/2)
	for i := n; i < len(all); i += 2 {
		// A server removes headers that the peer may not set, and finds them only in this form.
		name := http.CanonicalHeaderKey(all[i])
		if earlier := header[name]; earlier != nil {
			header[name] = append(earlier, all[i+1])
		} else {
			header[name] = all[i+1 : i+2 : i+2]
		}
	}
	return all[:n], header, message[end:], nil
}
