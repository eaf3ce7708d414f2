package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"
)

const indent = "    "

// InPieces marks a struct whose members may be long lists or maps. The only JSON tag that its
// fields may have is omitempty, on a text, a bool or a pointer.
type InPieces struct{ Value any }

// AppendedList is a list whose items write their own JSON, without reflection.
type AppendedList interface {
	Len() int
	AppendJSON(b []byte, i int) []byte
}

// errClientGone ends a response that cannot be sent.
var errClientGone = errors.New("the client has disconnected")

// jsonWriter writes what encoding/json would, but lists and maps item by item while the client
// reads: a client that does not read costs the memory of one piece and no CPU time.
type jsonWriter struct {
	c      *Call
	status int
	pretty bool
	buf    *bytes.Buffer
	enc    *json.Encoder // into buf
	out    *longBody     // nil until buf has held a piece
}

// writeJSON responds with v as JSON. A short response is encoded first, so that it has a length
// and an error of the encoder can still become the response.
func (c *Call) writeJSON(status int, v any) {
	if done, ok := v.(bool); ok && !c.Form.Has("pretty") { // most writes
		c.Writer.Reply(status, TypeJSON, jsonBool[done])
		return
	}
	w := jsonWriter{c: c, status: status, pretty: c.Pretty(), buf: getBuffer()}
	w.enc = json.NewEncoder(w.buf)
	defer w.free()
	err := w.value(v, 0)
	if c.Form.Has("pretty") {
		w.buf.WriteByte('\n')
	}
	switch {
	case err != nil:
		w.fail(err)
	case w.out == nil:
		c.Rest()
		c.Writer.Reply(status, TypeJSON, w.buf.Bytes())
	default:
		if _, err := w.out.Write(w.buf.Bytes()); err == nil {
			w.out.finish()
		}
	}
}

// Pretty reports whether to indent JSON.
func (c *Call) Pretty() bool { return c.shared.cfg.Pretty || c.Form.Has("pretty") }

func (w *jsonWriter) free() {
	putBuffer(w.buf)
	if w.out != nil {
		w.out.free()
	}
}

// fail responds with the error. If the body has begun, it closes the connection, so that the client
// does not take the response for complete.
func (w *jsonWriter) fail(err error) {
	if !errors.Is(err, errClientGone) {
		w.c.shared.cfg.Logger.Error("cannot encode response", "path", w.c.Request.URL.Path, "err", err)
	}
	if w.out != nil {
		panic(http.ErrAbortHandler)
	}
	w.c.Fail(err)
}

func (w *jsonWriter) value(v any, depth int) error {
	switch v := v.(type) {
	case InPieces:
		return w.members(reflect.Indirect(reflect.ValueOf(v.Value)), depth)
	case []InPieces:
		return w.items("[]", len(v), depth, func(i int) error { return w.value(v[i], depth+1) })
	case AppendedList:
		return w.items("[]", v.Len(), depth, func(i int) error {
			if w.pretty {
				return w.whole(json.RawMessage(v.AppendJSON(nil, i)), depth+1)
			}
			w.buf.Write(v.AppendJSON(w.buf.AvailableBuffer(), i))
			return nil
		})
	case json.Marshaler:
		return w.whole(v, depth)
	}
	switch r := reflect.ValueOf(v); {
	case r.Kind() == reflect.Slice && r.Len() > 1 && r.Type().Elem().Kind() != reflect.Uint8:
		return w.items("[]", r.Len(), depth, func(i int) error {
			return w.whole(r.Index(i).Addr().Interface(), depth+1)
		})
	case r.Kind() == reflect.Map && r.Len() > 1 && r.Type().Key().Kind() == reflect.String:
		keys := r.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		return w.items("{}", len(keys), depth, func(i int) error {
			return w.member(keys[i].String(), r.MapIndex(keys[i]), depth+1)
		})
	}
	return w.whole(v, depth)
}

// members writes a struct. Those of an embedded struct are left out when its pointer is nil.
func (w *jsonWriter) members(v reflect.Value, depth int) error {
	fields := slices.DeleteFunc(reflect.VisibleFields(v.Type()), func(f reflect.StructField) bool {
		member, err := v.FieldByIndexErr(f.Index)
		return f.Anonymous || !f.IsExported() || err != nil || f.Tag != "" && member.IsZero()
	})
	return w.items("{}", len(fields), depth, func(i int) error {
		return w.member(fields[i].Name, v.FieldByIndex(fields[i].Index), depth+1)
	})
}

func (w *jsonWriter) member(name string, v reflect.Value, depth int) error {
	if err := w.whole(name, depth); err != nil {
		return err
	}
	w.buf.WriteByte(':')
	if w.pretty {
		w.buf.WriteByte(' ')
	}
	return w.value(v.Interface(), depth)
}

// items writes n items between two brackets, and sends each piece that is full.
func (w *jsonWriter) items(brackets string, n, depth int, item func(i int) error) error {
	w.buf.WriteByte(brackets[0])
	for i := range n {
		if i > 0 {
			w.buf.WriteByte(',')
		}
		w.newLine(depth + 1)
		if err := item(i); err != nil {
			return err
		}
		if w.buf.Len() >= pieceBytes && w.sendPiece() != nil {
			return errClientGone
		}
	}
	if n > 0 {
		w.newLine(depth)
	}
	w.buf.WriteByte(brackets[1])
	return nil
}

func (w *jsonWriter) newLine(depth int) {
	if w.pretty {
		w.buf.WriteString("\n" + strings.Repeat(indent, depth))
	}
}

// whole has encoding/json write a value.
func (w *jsonWriter) whole(v any, depth int) error {
	if w.pretty {
		w.enc.SetIndent(strings.Repeat(indent, depth), indent)
	}
	if err := w.enc.Encode(v); err != nil {
		return err
	}
	w.buf.Truncate(w.buf.Len() - 1) // Encode's line break
	return nil
}

func (w *jsonWriter) sendPiece() error {
	if w.out == nil {
		w.out = w.c.openLongBody(w.status)
	}
	if _, err := w.out.Write(w.buf.Bytes()); err != nil {
		return err
	}
	w.buf.Reset()
	return w.c.Work()
}
