package web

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

// BodyLimit says which limit the body of a request has.
type BodyLimit int

const (
	limitJSON   BodyLimit = iota // Limits.MaxBodyBytes
	LimitKV                      // Limits.KVMaxValueSize
	LimitTxn                     // Limits.TxnMaxRequestLen
	LimitStream                  // none: the handler reads the body in pieces
)

// bodyTimeout is how long a client may take to send a body, or one piece of a streamed one.
const bodyTimeout = 60 * time.Second

func (c *Call) maxBody() int64 {
	switch c.Endpoint.Limit {
	case LimitKV:
		return c.shared.cfg.KVMaxValueSize
	case LimitTxn:
		return max(c.shared.cfg.TxnMaxRequestLen, c.shared.cfg.KVMaxValueSize)
	case LimitStream:
		return -1
	}
	return c.shared.cfg.MaxBodyBytes
}

// LimitBody refuses a body whose Content-Length is too large. It limits the time for other bodies, and the size of those without
// a Content-Length.
func (c *Call) LimitBody() error {
	if c.Request.Body == nil || c.Request.Body == http.NoBody || c.Request.ContentLength == 0 {
		return nil
	}
	limit := c.maxBody()
	if limit < 0 {
		c.Request.Body = &streamBody{c.Request.Body, &c.Writer}
		return nil
	}
	if c.Request.ContentLength > limit {
		return c.tooLarge(limit)
	}
	if c.Request.Method != http.MethodGet && c.Request.Method != http.MethodHead { // handlers of reads ignore the body
		c.Writer.readDeadline(bodyTimeout)
	}
	if c.Request.ContentLength < 0 {
		c.Request.Body = http.MaxBytesReader(c.Writer.ResponseWriter, c.Request.Body, limit)
	}
	return nil
}

// streamBody sets a new deadline for each read.
type streamBody struct {
	io.ReadCloser
	w *ClientWriter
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
func (c *Call) tooLarge(limit int64) error {
	length := ""
	if c.Request.ContentLength > 0 {
		length = fmt.Sprintf("(%d bytes)", c.Request.ContentLength)
	}
	key := "kv_max_value_size"
	if c.Endpoint.Limit == LimitTxn {
		key = "txn_max_req_len"
	}
	text := fmt.Sprintf("Request body%s too large, max size: %d bytes.", length, limit)
	if c.Endpoint.Limit != limitJSON {
		text += " See https://developer.hashicorp.com/docs/agent/config/config-files#" + key + "."
	}
	return StatusError(http.StatusRequestEntityTooLarge, text)
}

// Body reads the whole body. After that the request counts as one without a body, so the answer does not wait for the rest of it.
func (c *Call) Body() ([]byte, error) {
	if c.Request.Body == nil || c.Request.Body == http.NoBody {
		return nil, nil
	}
	var b []byte
	var err error
	if n := c.Request.ContentLength; n > 0 && n <= pieceBytes { // a longer one takes memory only as it arrives
		b = make([]byte, n)
		_, err = io.ReadFull(c.Request.Body, b)
	} else {
		b, err = io.ReadAll(c.Request.Body)
	}
	if err != nil {
		return nil, c.bodyError(err)
	}
	c.Request.Body, c.Request.ContentLength = http.NoBody, 0
	return b, nil
}

// bodyError turns an error of reading the body into the one that the client gets.
func (c *Call) bodyError(err error) error {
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
	c *Call
}

func (b forwardBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = b.c.bodyError(err)
	}
	return n, err
}

// ForwardBodyErrors makes errors of reading the body those that the client gets, also if the store reads it.
func (c *Call) ForwardBodyErrors() {
	if c.Request.Body != nil && c.Request.Body != http.NoBody {
		c.Request.Body = forwardBody{c.Request.Body, c}
	}
}

// SetBody replaces the body after prepare has read it.
func (c *Call) SetBody(b []byte) {
	c.Request.Body = io.NopCloser(bytes.NewReader(b))
	c.Request.ContentLength = int64(len(b))
	c.Request.TransferEncoding = nil
	c.Request.Header.Del("Transfer-Encoding")
	c.Request.Header.Del("Content-Length")
}

// DecodeFailed begins the error for a malformed body.
const DecodeFailed = "Request decode failed: "

// Decode reads a JSON body into v and refuses members that v does not have. The case of names does
// not matter.
func (c *Call) Decode(v any) error {
	if err := c.DecodeAnySize(DecodeFailed, v); err != nil {
		return err
	}
	return c.LimitValues(v)
}

// DecodeAnySize is Decode without the limits of single values, for bodies that are not stored.
// failed begins the error for a malformed body.
func (c *Call) DecodeAnySize(failed string, v any) error {
	b, err := c.Body()
	if err != nil {
		return err
	}
	if err := c.DecodeJSON(b, v, DecodeStrict); err != nil {
		return berth.Invalid(failed + err.Error())
	}
	return nil
}

// DecodeJSON has unmarshal decode a body, unless that would take much more memory than the body.
func (c *Call) DecodeJSON(b []byte, v any, unmarshal func([]byte, any) error) error {
	if c.decoded = len(b); len(b) > longInput {
		if err := c.takeTurn(); err != nil {
			return err
		}
		defer c.Rest()
	}
	if err := limits.CheckJSON(b); err != nil {
		return err
	}
	return unmarshal(b, v)
}

// LimitValues refuses a decoded body in which a value is above its limit.
func (c *Call) LimitValues(v any) error {
	if c.decoded <= limits.SmallJSON { // as most are, and reflection costs a tenth of a registration
		return nil
	}
	return OverLimit(limits.Check(v))
}

// OverLimit turns an error of package limits into a response. It returns nil for nil.
func OverLimit(err error) error {
	if err == nil {
		return nil
	}
	return berth.Invalid("Request exceeds a limit: " + err.Error())
}

// DecodeLax is Decode for bodies that may be missing and may have unknown members.
func (c *Call) DecodeLax(v any) error {
	b, err := c.Body()
	if err != nil || len(bytes.TrimSpace(b)) == 0 {
		return err
	}
	if err := checkUTF8(b); err != nil {
		return berth.Invalid(DecodeFailed + err.Error())
	}
	if err := c.DecodeJSON(b, v, json.Unmarshal); err != nil {
		return berth.Invalid(DecodeFailed + withStableTypeNames(err, v).Error())
	}
	return c.LimitValues(v)
}

// DecodeStrict decodes one JSON value, and refuses unknown members and invalid UTF-8.
func DecodeStrict(b []byte, v any) error {
	if err := checkUTF8(b); err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return explainDecode(withStableTypeNames(err, v))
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
