package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Complete sets the defaults in the fields of a part's options that are zero, and checks the others. A layer, from Layer, has
// defaults that win over those in the tags.
func Complete(options any, layers ...string) error {
	t := NewTable(options, nil, nil)
	instead := values{}
	for _, text := range layers {
		maps.Copy(instead, t.layer(text))
	}
	v := reflect.ValueOf(options).Elem()
	var errs []error
	for _, o := range slices.Concat(t.options, t.keyless) {
		f := v.FieldByIndex(o.index)
		if f.IsZero() && o.tag.Get("default") == "" {
			continue
		}
		if f.IsZero() {
			start := o.start()
			if given, ok := instead[o.key]; ok {
				start = given
			}
			for _, p := range o.set(v, start) {
				errs = append(errs, errors.New(p))
			}
		}
		for _, err := range o.check(f) {
			errs = append(errs, fmt.Errorf("%s: %w", o.key, err))
		}
	}
	return errors.Join(errs...)
}

// unbounded is the highest number of a range without an end.
const unbounded = 1 << 30

// check compares a value with the tag valid and returns what is wrong.
func (o *option) check(v reflect.Value) []error {
	wrong := func(format string, args ...any) []error { return []error{fmt.Errorf(format, args...)} }
	rule := o.tag.Get("valid")
	if v.Kind() == reflect.Pointer && !v.IsNil() {
		v = v.Elem()
	}
	switch {
	case rule == "":
		return nil
	case rule == "domain":
		return checkNames(v)
	case rule == ">0":
		if d := time.Duration(v.Int()); d <= 0 {
			return wrong("%v is not a positive time", d)
		}
		return nil
	}
	if least, ok := strings.CutSuffix(rule, "s.."); ok {
		if n, _ := strconv.Atoi(least); v.Int() != 0 && v.Int() < int64(n)*int64(time.Second) {
			return wrong("%v is less than %ss", v.Interface(), least)
		}
		return nil
	}
	if from, to, ok := strings.Cut(rule, ".."); ok {
		lowest, _ := strconv.ParseInt(from, 10, 64)
		highest, err := strconv.ParseInt(to, 10, 64)
		if err != nil {
			highest = unbounded
		}
		n := int64(math.MaxInt64)
		if v.CanInt() {
			n = v.Int()
		} else if v.Uint() < math.MaxInt64 {
			n = int64(v.Uint())
		}
		if n < lowest || n > highest {
			return wrong("%d is not within %d to %d", n, lowest, highest)
		}
		return nil
	}
	if why := o.tag.Get("refused"); strings.HasPrefix(why, v.String()+" ") {
		return wrong("%s", why)
	}
	if words := strings.Fields(rule); !slices.Contains(words, v.String()) {
		return wrong("%q is not one of %s", v.String(), strings.Join(words, ", "))
	}
	return nil
}

// checkNames finds texts, in a list or among the keys of a map, that cannot be domain names.
func checkNames(v reflect.Value) (errs []error) {
	var names []string
	switch v.Kind() {
	case reflect.String:
		if v.String() != "" {
			names = []string{v.String()}
		}
	case reflect.Slice:
		for i := range v.Len() {
			names = append(names, v.Index(i).String())
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			names = append(names, it.Key().String())
			if it.Value().Kind() == reflect.String {
				names = append(names, it.Value().String())
			}
		}
		slices.Sort(names)
	}
	for _, name := range names {
		if err := CheckName(name); err != nil && len(errs) <= maxProblems {
			errs = append(errs, err)
		}
	}
	return errs
}

// CheckName returns an error if a text cannot be a domain name. The root is refused, because no option is for all names at once.
func CheckName(name string) error {
	text := strings.TrimSuffix(name, ".")
	bad := len(text) > 253 || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == 0x7f })
	for label := range strings.SplitSeq(text, ".") {
		bad = bad || len(label) > 63 || label == ""
	}
	if bad {
		return fmt.Errorf("%q is not a domain name", name)
	}
	return nil
}
