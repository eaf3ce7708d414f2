// Package jsonerr words the errors of encoding/json as the releases of berth do, since clients and scripts get them.
package jsonerr

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
)

// ByFields returns the error of decoding into root. The place of a value of the wrong type is named by the innermost
// struct and the fields that lead there, as they are declared. encoding/json has the root, and the input's own keys and
// indexes.
func ByFields(err error, root any) error {
	if corrupt, ok := errors.AsType[base64.CorruptInputError](err); ok {
		return corrupt
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	at := reflect.TypeOf(root)
	if !ok || wrong.Struct != at.Elem().Name() { // or it is from the UnmarshalJSON of a part, which has another root
		return err
	}
	named := &json.UnmarshalTypeError{Value: wrong.Value, Type: wrong.Type, Offset: wrong.Offset}
	var path []string
	for key := range strings.SplitSeq(wrong.Field, ".") {
		for at.Kind() == reflect.Pointer {
			at = at.Elem()
		}
		switch at.Kind() {
		case reflect.Slice, reflect.Array, reflect.Map:
			at = at.Elem()
		case reflect.Struct:
			if names, next := field(at, key); next != nil { // else it is the rest of a map's key with a dot
				named.Struct, path, at = at.Name(), append(path, names...), next
			}
		}
	}
	named.Field = strings.Join(path, ".")
	return named
}

// field returns the type of the field for a key, or nil, and its name after those of the embedded structs that hold it.
func field(in reflect.Type, key string) (names []string, typ reflect.Type) {
	for _, f := range reflect.VisibleFields(in) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		name := cmp.Or(tag, f.Name)
		if !f.IsExported() || f.Anonymous && tag == "" || !strings.EqualFold(name, key) {
			continue
		}
		for depth := 1; depth < len(f.Index); depth++ {
			names = append(names, in.FieldByIndex(f.Index[:depth]).Name)
		}
		return append(names, name), f.Type
	}
	return nil, nil
}
