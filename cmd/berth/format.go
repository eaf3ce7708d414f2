package main

import (
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

const (
	formatPretty = "pretty"
	formatJSON   = "json"
	formatSecret = "secret"
)

// outputFormat is the flag -format. It refuses a wrong value before anything is requested or changed.
type outputFormat struct {
	name    string
	allowed []string // nil allows any
}

func (o *outputFormat) String() string { return o.name }

func (o *outputFormat) Set(text string) error {
	if last := len(o.allowed) - 1; last > 0 && !slices.Contains(o.allowed, text) {
		return errors.New("use " + strings.Join(o.allowed[:last], ", ") + " or " + o.allowed[last])
	}
	o.name = text
	return nil
}

// formats adds -format and -json. The command must pass what it shows to env.result.
func (f *flagSet) formats() {
	f.format = outputFormat{formatPretty, []string{formatPretty, formatJSON}}
	f.Var(&f.format, "format", "pretty or json")
	f.BoolFunc("json", "the same as -format=json", func(text string) error {
		on, err := strconv.ParseBool(text)
		if err != nil {
			return errors.New("use -json without a value")
		}
		if on {
			f.format.name = formatJSON
		}
		return nil
	})
}

// showing is simple for a command that lists or shows something.
func showing(shared func(*flagSet), do func(*env, []string) int) func() action {
	return simple(func(f *flagSet) { shared(f); f.formats() }, do)
}

// runAsJSON runs a command, and prints its result in place of its text. The command takes the same path in both
// formats, so its warnings and its exit status cannot differ. A change without a result prints true, as the API does.
func (e *env) runAsJSON(run func() int) int {
	var result any
	stdout := e.stdout
	e.stdout, e.jsonResult = io.Discard, &result
	status := run()
	e.stdout = stdout
	switch v := result.(type) {
	case nil:
		if status == 0 {
			e.text("true")
		}
	case json.RawMessage: // it has its own indentation
		e.text(string(v))
	default:
		e.text(indented(v))
	}
	return status
}

func (e *env) wantsJSON() bool { return e.jsonResult != nil }

// result sets what -format=json prints when the command has ended.
func (e *env) result(v any) {
	if list := reflect.ValueOf(v); list.Kind() == reflect.Slice && list.IsNil() {
		v = []any{}
	}
	if e.wantsJSON() {
		*e.jsonResult = v
	}
}

// show prints v as JSON, or else the text for people, and returns the exit status 0.
func (e *env) show(v any, pretty string) int {
	e.result(v)
	e.text(strings.TrimSuffix(pretty, "\n"))
	return 0
}

// orEmpty makes a list within a result [] instead of null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }
