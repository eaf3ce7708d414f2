package filter

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"

	"github.com/hashicorp/go-bexpr"
	"github.com/mitchellh/pointerstructure"
)

// Work that is linear in the number of items is free. Loops, and a large regular expression on a
// long text, use fuel: a step is a comparison, or as much matching as takes the same time.
const (
	maxFuel        = 25_000 // steps for one item
	fuelPerItem    = 4000   // steps for each item, on average
	fuelPerByte    = 2      // of the filter, if that is more: a long list of names is no small input that expands
	freeRegexpSize = 500    // of all regular expressions of a filter
	matchesPerStep = 200    // instructions times bytes
)

var errNoFuel = errors.New("the filter takes too many steps")

// implicitList is the member of health entries for which clients write Checks.Status == "critical"
// and mean any of the checks.
const implicitList = "Checks"

// Filter is a parsed expression. It is for one request, and not safe for concurrent use.
type Filter struct {
	root       node
	regexpSize int
	fuel       int
	perItem    int // fuel that each item adds
	most       int // fuel that can be saved up
}

// Match reports whether an item satisfies the expression.
func (f *Filter) Match(item any) (bool, error) {
	f.fuel = min(f.fuel+f.perItem, f.most)
	ok, err := f.root.match(&scope{filter: f, item: item})
	if f.fuel < 0 {
		return false, fmt.Errorf("%w: the limit is %d for one item and %d on average; use fewer comparisons "+
			"inside any and all, or smaller regular expressions", errNoFuel, f.most, f.perItem)
	}
	return ok, err
}

// meter returns a hook that sees each value before c is applied to it. go-bexpr ends with an error
// when a hook returns the zero Value.
func (f *Filter) meter(c *comparison) bexpr.ValueTransformationHookFn {
	if c.regexpSize == 0 || f.regexpSize <= freeRegexpSize {
		return nil
	}
	return func(v reflect.Value) reflect.Value {
		text := v
		if text.Kind() == reflect.Interface {
			text = text.Elem()
		}
		if text.Kind() == reflect.String {
			f.fuel -= c.regexpSize * text.Len() / matchesPerStep
		}
		if f.fuel < 0 {
			return reflect.Value{}
		}
		return v
	}
}

// scope is an item, and the variables of the loops around a part of the expression.
type scope struct {
	filter    *Filter
	item      any
	outer     *scope
	variables map[string]any
}

// inner returns the scope for the body of a loop.
func (s *scope) inner() *scope {
	return &scope{filter: s.filter, item: s.item, outer: s, variables: map[string]any{}}
}

// holder returns what has the first member of a path, and whether that is a variable.
func (s *scope) holder(path []string) (holder any, variable bool) {
	for ; s.outer != nil; s = s.outer {
		if _, ok := s.variables[path[0]]; ok {
			return s.variables, true
		}
	}
	return s.item, false
}

// step uses fuel if s is in a loop.
func (s *scope) step() error {
	if s.outer == nil {
		return nil
	}
	if s.filter.fuel--; s.filter.fuel < 0 {
		return errNoFuel
	}
	return nil
}

type node interface {
	match(*scope) (bool, error)
}

// chain is and, or or: it ends with the first part whose result is until.
type chain struct {
	until bool
	parts []node
}

func (c *chain) match(s *scope) (bool, error) {
	for _, part := range c.parts {
		if ok, err := part.match(s); err != nil || ok == c.until {
			return ok, err
		}
	}
	return !c.until, nil
}

type negation struct{ operand node }

func (n negation) match(s *scope) (bool, error) {
	ok, err := n.operand.match(s)
	return !ok, err
}

type comparison struct {
	text       string
	path       []string
	regexpSize int
	eval       *bexpr.Evaluator
}

func (c *comparison) match(s *scope) (bool, error) {
	if err := s.step(); err != nil {
		return false, err
	}
	holder, variable := s.holder(c.path)
	if variable || !throughList(c.path) {
		return c.eval.Evaluate(holder)
	}
	// In the loop, the name of the list stands for one element.
	each := loop{until: true, list: &comparison{path: c.path[:1]}, value: implicitList, body: c}
	return each.match(s)
}

// throughList reports whether path is a member of the elements of implicitList. Checks.0.Status is
// not: it selects one element.
func throughList(path []string) bool {
	if len(path) < 2 || path[0] != implicitList {
		return false
	}
	_, err := strconv.Atoi(path[1])
	return err != nil
}

// loop is any, or all: it ends with the first element for which the result of body is until.
type loop struct {
	until      bool
	list       *comparison // only its path counts
	key, value string      // names of variables; "" and "_" cannot be used in the body
	only       string      // a single name stands for the key of a map, or the value of a list
	body       node
}

func (l *loop) match(s *scope) (bool, error) {
	if err := s.step(); err != nil {
		return false, err
	}
	list, err := l.elements(s)
	if err != nil || !list.IsValid() {
		return !l.until, err
	}
	in := s.inner()
	for key, value := range list.Seq2() {
		only := value
		if list.Kind() == reflect.Map {
			only = key
		}
		in.bind(l.key, key)
		in.bind(l.value, value)
		in.bind(l.only, only)
		if ok, err := l.body.match(in); err != nil || ok == l.until {
			return ok, err
		}
	}
	return !l.until, nil
}

func (s *scope) bind(name string, v reflect.Value) {
	if name != "" && name != "_" {
		s.variables[name] = v.Interface()
	}
}

// elements returns the list or map of the loop, or the zero Value for a key that a map lacks.
func (l *loop) elements(s *scope) (reflect.Value, error) {
	path := l.list.path
	holder, _ := s.holder(path)
	found, err := member(holder, path)
	if err != nil {
		if parent, _ := member(holder, path[:len(path)-1]); len(path) > 1 && parent.Kind() == reflect.Map {
			return reflect.Value{}, nil
		}
		return found, fmt.Errorf("error finding value in datum: %w", err)
	}
	if kind := found.Kind(); kind != reflect.Slice && kind != reflect.Array && kind != reflect.Map {
		return found, fmt.Errorf("%s is not a list or a map", path[len(path)-1])
	}
	return found, nil
}

func member(holder any, path []string) (reflect.Value, error) {
	p := pointerstructure.Pointer{Parts: path, Config: pointerstructure.Config{TagName: "bexpr"}}
	v, err := p.Get(holder)
	return reflect.ValueOf(v), err
}
