package cli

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
)

// Format is the flag -format. It refuses a wrong value before anything is requested or changed.
type Format struct {
	Name    string
	Allowed []string // nil allows any
}

func (o *Format) String() string { return o.Name }

func (o *Format) Set(text string) error {
	if last := len(o.Allowed) - 1; last > 0 && !slices.Contains(o.Allowed, text) {
		return errors.New("use " + strings.Join(o.Allowed[:last], ", ") + " or " + o.Allowed[last])
	}
	o.Name = text
	return nil
}

// Formats adds -format and -json. The command must pass what it shows to Env.Result.
func (f *FlagSet) Formats() {
	f.Format = Format{formatPretty, []string{formatPretty, formatJSON}}
	f.Var(&f.Format, "format", "pretty or json")
	f.BoolFunc("json", "the same as -format=json", func(text string) error {
		on, err := strconv.ParseBool(text)
		if err != nil {
			return errors.New("use -json without a value")
		}
		if on {
			f.Format.Name = formatJSON
		}
		return nil
	})
}

// Showing is Simple for a command that lists or shows something.
func Showing(shared func(*FlagSet), do func(*Env, []string) int) func() Action {
	return Simple(func(f *FlagSet) { shared(f); f.Formats() }, do)
}

// runAsJSON runs a command, and prints its result in place of its text. The command takes the same path in both
// formats, so its warnings and its exit status cannot differ. A change without a result prints true, as the API does.
func (e *Env) runAsJSON(run func() int) int {
	var result any
	stdout := e.Stdout
	e.Stdout, e.jsonResult = io.Discard, &result
	status := run()
	e.Stdout = stdout
	switch v := result.(type) {
	case nil:
		if status == 0 {
			e.Text("true")
		}
	case json.RawMessage: // it has its own indentation
		e.Text(string(v))
	default:
		e.Text(indented(v))
	}
	return status
}

// WantsJSON reports whether the format is JSON.
func (e *Env) WantsJSON() bool { return e.jsonResult != nil }

// Result sets what -format=json prints when the command has ended.
func (e *Env) Result(v any) {
	if list := reflect.ValueOf(v); list.Kind() == reflect.Slice && list.IsNil() {
		v = []any{}
	}
	if e.WantsJSON() {
		*e.jsonResult = v
	}
}

// Show prints v as JSON, or else the text for people, and returns the exit status 0.
func (e *Env) Show(v any, pretty string) int {
	e.Result(v)
	e.Text(strings.TrimSuffix(pretty, "\n"))
	return 0
}

// OrEmpty makes a list within a result [] instead of null.
func OrEmpty[T any](list []T) []T { return append([]T{}, list...) }
