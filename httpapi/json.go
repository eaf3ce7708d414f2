package httpapi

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

// inPieces marks a struct whose members may be long lists or maps. The only JSON tag that its
// fields may have is omitempty, on a text, a bool or a pointer.
type inPieces struct{ value any }

// errClientGone ends a response that cannot be sent.
var errClientGone = errors.New("the client has disconnected")

// jsonWriter writes what encoding/json would, but lists and maps item by item while the client
// reads: a client that does not read costs the memory of one piece and no CPU time.
type jsonWriter struct {
	c      *call
	status int
	pretty bool
	buf    *bytes.Buffer
	enc    *json.Encoder // into buf
	out    *longBody     // nil until buf has held a piece
}

// writeJSON responds with v as JSON. A short response is encoded first, so that it has a length
// and an error of the encoder can still become the response.
func (c *call) writeJSON(status int, v any) {
	if done, ok := v.(bool); ok && !c.form.has("pretty") { // most writes
		c.w.reply(status, typeJSON, jsonBool[done])
		return
	}
	w := jsonWriter{c: c, status: status, pretty: c.pretty(), buf: getBuffer()}
	w.enc = json.NewEncoder(w.buf)
	defer w.free()
	err := w.value(v, 0)
	if c.form.has("pretty") {
		w.buf.WriteByte('\n')
	}
	switch {
	case err != nil:
		w.fail(err)
	case w.out == nil:
		c.rest()
		c.w.reply(status, typeJSON, w.buf.Bytes())
	default:
		if _, err := w.out.Write(w.buf.Bytes()); err == nil {
			w.out.finish()
		}
	}
}

// pretty reports whether to indent JSON.
func (c *call) pretty() bool { return c.s.cfg.Dev || c.form.has("pretty") }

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
		w.c.s.log.Error("cannot encode response", "path", w.c.r.URL.Path, "err", err)
	}
	if w.out != nil {
		panic(http.ErrAbortHandler)
	}
	w.c.fail(err)
}

func (w *jsonWriter) value(v any, depth int) error {
	switch v := v.(type) {
	case inPieces:
		return w.members(reflect.Indirect(reflect.ValueOf(v.value)), depth)
	case []inPieces:
		return w.items("[]", len(v), depth, func(i int) error { return w.value(v[i], depth+1) })
	case healthList:
		return w.items("[]", len(v), depth, func(i int) error {
			if w.pretty {
				return w.whole(healthItem{v[i]}, depth+1)
			}
			w.buf.Write(appendEntry(w.buf.AvailableBuffer(), v[i]))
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
	return w.c.work()
}
