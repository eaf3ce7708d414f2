package hostfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"berth/internal/text/textfile"
)

// Object is a JSON object that keeps the order of its keys.
type Object struct {
	keys   []string
	Values map[string]json.RawMessage
}

func ParseObject(data []byte) (*Object, error) {
	o := &Object{Values: map[string]json.RawMessage{}}
	data, err := textfile.Code(data)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return o, nil
	}
	if !json.Valid(data) { // dockerd takes no comments, and writing the file would drop them
		var any map[string]json.RawMessage
		return nil, fmt.Errorf("not valid JSON: %w", json.Unmarshal(data, &any))
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return nil, fmt.Errorf("it is not a JSON object")
	}
	for dec.More() {
		t, err := dec.Token()
		if err != nil {
			return nil, err
		}
		var v json.RawMessage
		if err := dec.Decode(&v); err != nil {
			return nil, err
		}
		o.Set(t.(string), v)
	}
	return o, nil
}

func (o *Object) Set(key string, v json.RawMessage) {
	if _, ok := o.Values[key]; !ok {
		o.keys = append(o.keys, key)
	}
	o.Values[key] = v
}

func (o *Object) remove(key string) {
	o.keys = slices.DeleteFunc(o.keys, func(k string) bool { return k == key })
	delete(o.Values, key)
}

// Bytes writes the object with the indentation of like.
func (o *Object) Bytes(like []byte) []byte {
	indent := "  "
	for line := range strings.Lines(string(textfile.Plain(like))) {
		if rest := strings.TrimLeft(line, " \t"); rest != line && strings.HasPrefix(rest, `"`) {
			indent = line[:len(line)-len(rest)]
			break
		}
	}
	var raw bytes.Buffer
	raw.WriteByte('{')
	for i, k := range o.keys {
		if i > 0 {
			raw.WriteByte(',')
		}
		name, _ := json.Marshal(k)
		raw.Write(name)
		raw.WriteByte(':')
		raw.Write(o.Values[k])
	}
	raw.WriteByte('}')
	var out bytes.Buffer
	if json.Indent(&out, raw.Bytes(), "", indent) != nil {
		return raw.Bytes()
	}
	out.WriteByte('\n')
	return out.Bytes()
}

func EqualJSON(a, b json.RawMessage) bool {
	var x, y bytes.Buffer
	return json.Compact(&x, a) == nil && json.Compact(&y, b) == nil && bytes.Equal(x.Bytes(), y.Bytes())
}

// Revert restores the values in a JSON file that are still as install wrote them. left names the others.
func Revert(data []byte, pointers []ChangedValue) (out []byte, left []string, err error) {
	doc, err := ParseObject(data)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range pointers {
		key := strings.TrimPrefix(p.Pointer, "/")
		now, ok := doc.Values[key]
		switch {
		case !ok || !EqualJSON(now, p.After):
			left = append(left, p.Pointer)
		case p.Before == nil:
			doc.remove(key)
		default:
			doc.Set(key, p.Before)
		}
	}
	return doc.Bytes(data), left, nil
}

// ChangedValue is a changed value in a JSON file.
type ChangedValue struct {
	Pointer string          `json:"pointer"`
	Before  json.RawMessage `json:"before,omitempty"` // empty: the file did not have the value
	After   json.RawMessage `json:"after"`
}
