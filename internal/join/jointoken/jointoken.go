// Package jointoken is the text that lets a new host into a cluster, and the TLS that follows
// from it. docs/decisions/0009-join-tokens.md gives the reasons.
package jointoken

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
	"uuid"

	"berth/internal/datadir/format"
)

const (
	prefix  = "berthjoin_"
	version = 1

	// maxServers keeps a token short. One server that answers names all others.
	maxServers = 5
)

// Token is what a new host knows about a cluster. It prints without its secret: Encode gives the
// text for the user.
type Token struct {
	Cluster string           // ID of the cluster
	Servers []netip.AddrPort // server ports to ask
	Expires time.Time        // for messages only: the servers decide

	fixed
}

// fixed is the part of a token that has the same length in all.
type fixed struct {
	Accessor [16]byte // of the ACL token from which the servers derive the next two
	Pin      [20]byte // hash of the servers' public key
	Secret   [16]byte // gives the new host's private key
}

// ID is the public name of the token, by which it is listed and revoked.
func (t Token) ID() string { return uuid.UUID(t.Accessor).String() }

func (t Token) String() string { return "join token " + t.ID() }

// Encode returns the token as one word that needs no quotes in a shell or in YAML.
func (t Token) Encode() string {
	b, _ := binary.Append([]byte{version}, binary.BigEndian, t.fixed) // cannot fail for arrays
	b = binary.BigEndian.AppendUint32(b, uint32(t.Expires.Unix()/60))
	b = appendField(b, []byte(t.Cluster))
	for _, server := range t.Servers[:min(len(t.Servers), maxServers)] {
		addr, _ := server.MarshalBinary() // never fails
		b = appendField(b, addr)
	}
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	return prefix + base64.RawURLEncoding.EncodeToString(b)
}

func appendField(b, field []byte) []byte { return append(append(b, byte(len(field))), field...) }

// Errors of Parse. None repeats its input.
var (
	ErrNoToken = errors.New("this is not a join token: those begin with " + prefix +
		", and `berth join-token create` on a server prints one")
	ErrDamaged = errors.New("the join token is truncated or mistyped: copy it again, in one piece")
)

var pattern = regexp.MustCompile(prefix + `[\w-]+`)

// In reports whether a text has a join token, or a piece that begins like one.
func In(text string) bool { return pattern.MatchString(text) }

// Redact removes all join tokens from a text.
func Redact(text string) string { return pattern.ReplaceAllString(text, "(join token)") }

// Parse reads the first token in text, which may be the whole line that `berth init` has printed.
func Parse(text string) (t Token, err error) {
	word := pattern.FindString(text)
	if word == "" {
		return Token{}, ErrNoToken
	}
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(word, prefix))
	end := len(b) - crc32.Size
	if err != nil || end < 1 || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return Token{}, ErrDamaged
	}
	if err := format.Check("the join token", uint64(b[0]), version); err != nil {
		return Token{}, err
	}
	if !t.decode(bytes.NewBuffer(b[1:end])) {
		return Token{}, ErrDamaged
	}
	return t, nil
}

// ParseAll reads each token in text once. That may be all that `berth init` has printed. It fails only as Parse does.
func ParseAll(text string) ([]Token, error) {
	if _, err := Parse(text); err != nil {
		return nil, err
	}
	var tokens []Token
	for _, word := range pattern.FindAllString(text, -1) {
		t, err := Parse(word)
		if err == nil && !slices.ContainsFunc(tokens, func(known Token) bool { return known.ID() == t.ID() }) {
			tokens = append(tokens, t)
		}
	}
	return tokens, nil
}

func (t *Token) decode(in *bytes.Buffer) (ok bool) {
	var minutes uint32
	if binary.Read(in, binary.BigEndian, &t.fixed) != nil ||
		binary.Read(in, binary.BigEndian, &minutes) != nil {
		return false
	}
	t.Expires = time.Unix(int64(minutes)*60, 0)
	var fields [][]byte
	for in.Len() > 0 {
		size := int(in.Next(1)[0])
		if size == 0 || size > in.Len() {
			return false
		}
		fields = append(fields, in.Next(size))
	}
	if len(fields) < 2 || len(fields) > 1+maxServers {
		return false
	}
	t.Cluster = string(fields[0])
	for _, field := range fields[1:] {
		var server netip.AddrPort
		if server.UnmarshalBinary(field) != nil || !server.IsValid() {
			return false
		}
		t.Servers = append(t.Servers, server)
	}
	return true
}
