package redact

import (
	"reflect"
	"regexp"
	"strings"
)

// execPrefix starts a value that is a command line, as in retry_join.
const execPrefix = "exec="

// commandKey matches the keys and field names whose value is a command.
var commandKey = regexp.MustCompile(`(?i)(command|args|handler|script)$`)

// Config returns a copy of a shown configuration without the arguments of commands and the credentials of URLs. It
// goes by the form of values and the names of keys, so a new option is covered without a tag. All types stay the same.
func Config(shown map[string]any) map[string]any {
	return value("", reflect.ValueOf(shown)).Interface().(map[string]any)
}

// value copies what it changes, because slices and maps are shared with the running agent.
func value(key string, v reflect.Value) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	if v.IsZero() {
		return out
	}
	if argv, ok := v.Interface().([]string); ok && commandKey.MatchString(key) {
		return reflect.ValueOf(Command(argv))
	}
	switch v.Kind() {
	case reflect.String:
		out.SetString(setting(key, v.String()))
	case reflect.Interface:
		out.Set(value(key, v.Elem()))
	case reflect.Pointer:
		out.Set(value(key, v.Elem()).Addr())
	case reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(value(key, v.Index(i)))
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for k, member := range v.Seq2() {
			out.SetMapIndex(k, value(k.String(), member))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				out.Field(i).Set(value(field.Name, v.Field(i)))
			}
		}
	}
	return out
}

func setting(key, text string) string {
	if line, ok := strings.CutPrefix(strings.TrimSpace(text), execPrefix); ok {
		return execPrefix + commandLine(line)
	}
	if commandKey.MatchString(key) {
		return commandLine(text)
	}
	return urlInText.ReplaceAllStringFunc(text, URL)
}
