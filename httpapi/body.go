package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"berth"
	"berth/internal/limits"
)

// bodyLimit says which limit the body of a request has.
type bodyLimit int

const (
	limitJSON   bodyLimit = iota // Limits.MaxBodyBytes
	limitKV                      // Limits.KVMaxValueSize
	limitTxn                     // Limits.TxnMaxRequestLen
	limitStream                  // none: the handler reads the body in pieces
)

// bodyTimeout is how long a client may take to send a body, or one piece of a streamed one.
const bodyTimeout = 60 * time.Second

func (c *call) maxBody() int64 {
	switch c.endpoint.limit {
	case limitKV:
		return c.s.cfg.Limits.KVMaxValueSize
	case limitTxn:
		return max(c.s.cfg.Limits.TxnMaxRequestLen, c.s.cfg.Limits.KVMaxValueSize)
	case limitStream:
		return -1
	}
	return c.s.cfg.Limits.MaxBodyBytes
}

// limitBody refuses a body whose Content-Length is too large. It limits the time for other bodies, and the size of those without
// a Content-Length.
func (c *call) limitBody() error {
	if c.r.Body == nil || c.r.Body == http.NoBody || c.r.ContentLength == 0 {
		return nil
	}
	limit := c.maxBody()
	if limit < 0 {
		c.r.Body = &streamBody{c.r.Body, &c.w}
		return nil
	}
	if c.r.ContentLength > limit {
		return c.tooLarge(limit)
	}
	if c.r.Method != http.MethodGet && c.r.Method != http.MethodHead { // handlers of reads ignore the body
		c.w.readDeadline(bodyTimeout)
	}
	if c.r.ContentLength < 0 {
		c.r.Body = http.MaxBytesReader(c.w.ResponseWriter, c.r.Body, limit)
	}
	return nil
}

// streamBody sets a new deadline for each read.
type streamBody struct {
	io.ReadCloser
	w *clientWriter
}

func (b *streamBody) Read(p []byte) (int, error) {
	b.w.readDeadline(bodyTimeout)
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.w.readDeadline(0)
	}
	return n, err
}

// tooLarge is the error for a body over the limit.
func (c *call) tooLarge(limit int64) error {
	length := ""
	if c.r.ContentLength > 0 {
		length = fmt.Sprintf("(%d bytes)", c.r.ContentLength)
	}
	key := "kv_max_value_size"
	if c.endpoint.limit == limitTxn {
		key = "txn_max_req_len"
	}
	text := fmt.Sprintf("Request body%s too large, max size: %d bytes.", length, limit)
	if c.endpoint.limit != limitJSON {
		text += " See https://developer.hashicorp.com/docs/agent/config/config-files#" + key + "."
	}
	return httpError(http.StatusRequestEntityTooLarge, text)
}

// body reads the whole body. After that the request counts as one without a body, so the answer does not wait for the rest of it.
func (c *call) body() ([]byte, error) {
	if c.r.Body == nil || c.r.Body == http.NoBody {
		return nil, nil
	}
	var b []byte
	var err error
	if n := c.r.ContentLength; n > 0 && n <= pieceBytes { // a longer one takes memory only as it arrives
		b = make([]byte, n)
		_, err = io.ReadFull(c.r.Body, b)
	} else {
		b, err = io.ReadAll(c.r.Body)
	}
	if err != nil {
		return nil, c.bodyError(err)
	}
	c.r.Body, c.r.ContentLength = http.NoBody, 0
	return b, nil
}

// bodyError turns an error of reading the body into the one that the client gets.
func (c *call) bodyError(err error) error {
	var tooLarge *http.MaxBytesError
	var invalid *berth.InvalidError
	switch {
	case errors.As(err, &invalid):
		return err
	case errors.As(err, &tooLarge):
		return c.tooLarge(tooLarge.Limit)
	}
	return berth.Invalid("Request body could not be read: " + err.Error())
}

// forwardBody is a body that the store sends to another agent. The client gets its errors.
type forwardBody struct {
	io.ReadCloser
	c *call
}

func (b forwardBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = b.c.bodyError(err)
	}
	return n, err
}

// setBody replaces the body after prepare has read it.
func (c *call) setBody(b []byte) {
	c.r.Body = io.NopCloser(bytes.NewReader(b))
	c.r.ContentLength = int64(len(b))
	c.r.TransferEncoding = nil
	c.r.Header.Del("Transfer-Encoding")
	c.r.Header.Del("Content-Length")
}

const decodeFailed = "Request decode failed: "

// decode reads a JSON body into v and refuses members that v does not have. The case of names does
// not matter.
func (c *call) decode(v any) error {
	if err := c.decodeAnySize(decodeFailed, v); err != nil {
		return err
	}
	return c.limitValues(v)
}

// decodeAnySize is decode without the limits of single values, for bodies that are not stored.
// failed begins the error for a malformed body.
func (c *call) decodeAnySize(failed string, v any) error {
	b, err := c.body()
	if err != nil {
		return err
	}
	if err := c.decodeJSON(b, v, decodeStrict); err != nil {
		return berth.Invalid(failed + err.Error())
	}
	return nil
}

// decodeJSON has unmarshal decode a body, unless that would take much more memory than the body.
func (c *call) decodeJSON(b []byte, v any, unmarshal func([]byte, any) error) error {
	if c.decoded = len(b); len(b) > longInput {
		if err := c.takeTurn(); err != nil {
			return err
		}
		defer c.rest()
	}
	if err := limits.CheckJSON(b); err != nil {
		return err
	}
	return unmarshal(b, v)
}

// limitValues refuses a decoded body in which a value is above its limit.
func (c *call) limitValues(v any) error {
	if c.decoded <= limits.SmallJSON { // as most are, and reflection costs a tenth of a registration
		return nil
	}
	return overLimit(limits.Check(v))
}

// overLimit turns an error of package limits into a response. It returns nil for nil.
func overLimit(err error) error {
	if err == nil {
		return nil
	}
	return berth.Invalid("Request exceeds a limit: " + err.Error())
}

// decodeLax is decode for bodies that may be missing and may have unknown members.
func (c *call) decodeLax(v any) error {
	b, err := c.body()
	if err != nil || len(bytes.TrimSpace(b)) == 0 {
		return err
	}
	if err := checkUTF8(b); err != nil {
		return berth.Invalid(decodeFailed + err.Error())
	}
	if err := c.decodeJSON(b, v, json.Unmarshal); err != nil {
		return berth.Invalid(decodeFailed + err.Error())
	}
	return c.limitValues(v)
}

func decodeStrict(b []byte, v any) error {
	if err := checkUTF8(b); err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return explainDecode(err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected data after the JSON value")
	}
	return nil
}

// checkUTF8 refuses a body that is not UTF-8. The JSON decoder would replace the invalid bytes, and a
// name would be stored under another name than the client sent.
func checkUTF8(b []byte) error {
	if utf8.Valid(b) {
		return nil
	}
	at := 0
	for {
		r, n := utf8.DecodeRune(b[at:])
		if r == utf8.RuneError && n <= 1 {
			return fmt.Errorf("byte %d (0x%02x) is not UTF-8; send JSON in UTF-8", at, b[at])
		}
		at += n
	}
}

// explainDecode adds the reason when an unknown member belongs to Consul Enterprise.
func explainDecode(err error) error {
	text := err.Error()
	switch {
	case strings.HasSuffix(strings.ToLower(text), `unknown field "namespace"`):
		return errors.New(text + " - Namespaces are a Consul Enterprise feature")
	case strings.HasSuffix(strings.ToLower(text), `unknown field "partition"`):
		return errors.New(text + " - Partitions are a Consul Enterprise feature")
	}
	return err
}
