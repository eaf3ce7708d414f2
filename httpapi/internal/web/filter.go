package web

import (
	"fmt"
	"reflect"

	"berth"
	expression "berth/httpapi/internal/filter"
)

// longFilter is the length from which parsing a filter needs a turn.
const longFilter = 256

// Filter selects elements of type T by a boolean expression over their members. A nil filter matches
// everything.
type Filter[T any] struct {
	c    *Call
	expr *expression.Filter
}

// NewFilter reads the request's filter parameter. It refuses expressions that cannot be parsed or that
// name a member that T does not have.
func NewFilter[T any](c *Call) (*Filter[T], error) {
	text := c.Form.Get("filter")
	if text == "" {
		return nil, nil
	}
	if len(text) > longFilter {
		if err := c.takeTurn(); err != nil {
			return nil, err
		}
	}
	expr, err := expression.Parse(text)
	if err != nil {
		return nil, filterError(err)
	}
	f := &Filter[T]{c: c, expr: expr}
	if _, err := f.Match(sample[T]()); err != nil {
		return nil, err
	}
	return f, nil
}

// sample returns an empty T whose pointers to structs are not nil.
func sample[T any]() *T {
	v := new(T)
	for _, field := range reflect.ValueOf(v).Elem().Fields() {
		if t := field.Type(); t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct {
			field.Set(reflect.New(t.Elem()))
		}
	}
	return v
}

func filterError(err error) error {
	return berth.Invalid(fmt.Sprintf("Failed to create boolean expression evaluator: %v", err))
}

// Match reports whether the filter selects v.
func (f *Filter[T]) Match(v *T) (bool, error) {
	if f == nil {
		return true, nil
	}
	if err := f.c.Work(); err != nil {
		return false, err
	}
	ok, err := f.expr.Match(v)
	if err != nil {
		return false, filterError(withStableFilterType(err))
	}
	return ok, nil
}

// Apply returns the matching elements in a new slice, which is never nil.
func (f *Filter[T]) Apply(items []*T) ([]*T, error) {
	if f == nil {
		return List(items), nil
	}
	kept := make([]*T, 0, len(items))
	for _, v := range items {
		ok, err := f.Match(v)
		if err != nil {
			return nil, err
		}
		if ok {
			kept = append(kept, v)
		}
	}
	return kept, nil
}
