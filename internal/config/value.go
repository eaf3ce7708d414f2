package config

import (
	"encoding"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"time"

	"berth/internal/text/duration"
)

// stored is the type in which a value for a field of type t is kept until it is put into the field.
func stored(t reflect.Type) reflect.Type {
	switch {
	case t == addrType || t == prefixType:
		return reflect.TypeFor[string]()
	case t.Kind() == reflect.Pointer && !isSection(t.Elem()):
		return stored(t.Elem())
	case t.Kind() == reflect.Slice:
		return reflect.SliceOf(stored(t.Elem()))
	case t.Kind() == reflect.Map:
		return reflect.MapOf(t.Key(), stored(t.Elem()))
	case isDuration(t):
		return durationType
	case reflect.PointerTo(t).Implements(textType):
		return t
	}
	switch t.Kind() {
	case reflect.Int, reflect.Int64, reflect.Uint, reflect.Uint16, reflect.Uint64:
		return reflect.TypeFor[int]()
	}
	return t
}

// scalar reads text as v's type. Files, environment variables and flags all use it.
func (o *option) scalar(v reflect.Value, text string) error {
	if v.Type() == durationType {
		return setDuration(v, text, o.tag.Get("unit"))
	}
	if u, ok := v.Addr().Interface().(encoding.TextUnmarshaler); ok {
		return u.UnmarshalText([]byte(text))
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(o.spelling(text))
	case reflect.Bool:
		b, err := ParseBool(text)
		if err != nil {
			return err
		}
		v.SetBool(b)
	case reflect.Int:
		n, err := wholeNumber(strings.TrimSpace(text))
		if err != nil {
			return fmt.Errorf("%q is not a whole number", text)
		}
		v.SetInt(int64(n))
	case reflect.Float64:
		n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err != nil || n != n {
			return fmt.Errorf("%q is not a number", text)
		}
		v.SetFloat(n)
	default:
		return fmt.Errorf("a single value cannot stand here")
	}
	return nil
}

// wholeNumber also reads 8080.0 and 1e3, which programs write whose numbers are all floats.
func wholeNumber(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err == nil {
		return n, nil
	}
	f, notFloat := strconv.ParseFloat(text, 64)
	if notFloat != nil || f != math.Trunc(f) || math.Abs(f) >= math.MaxInt {
		return 0, err
	}
	return int(f), nil
}

// spelling returns the same text for all spellings of a value.
func (o *option) spelling(text string) string {
	switch o.tag.Get("case") {
	case "lower":
		text = strings.ToLower(text)
	case "upper":
		text = strings.ToUpper(text)
	}
	if o.typ.Kind() == reflect.String && o.tag.Get("valid") == "domain" {
		text = strings.Trim(text, ".")
	}
	if same, ok := pairs(o.tag.Get("same"))[text]; ok {
		return same
	}
	return text
}

// ParseBool reads a boolean as YAML does.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "true", "yes", "on", "1":
		return true, nil
	case "false", "no", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("%q is not true or false", text)
}

// setDuration reads a duration. A number without a unit counts in the unit of the tag, such as "s". Without that tag only 0 is
// valid.
func setDuration(v reflect.Value, text, unit string) error {
	d, err := duration.Parse(text)
	if n, bare := strconv.Atoi(text); bare == nil {
		if unit == "" && n != 0 {
			return fmt.Errorf("%q has no unit: write for example \"%ss\"", text, text)
		}
		if d, err = time.ParseDuration(text + unit); err != nil {
			return fmt.Errorf("%q is too long a time", text)
		}
	}
	if err != nil {
		return fmt.Errorf("%q is not a duration such as \"10s\" or \"5m\"", text)
	}
	v.SetInt(int64(d))
	return nil
}

// text reads the value of a variable, a flag or a tag: lists are separated by commas, maps are pairs
// like key=value or key:value.
func (o *option) text(v reflect.Value, text string) error {
	switch v.Kind() {
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 1))
		for part := range strings.SplitSeq(text, ",") {
			if part = strings.TrimSpace(part); part != "" {
				v.Set(reflect.Append(v, reflect.ValueOf(part)))
			}
		}
		return nil
	case reflect.Map:
		for part := range strings.SplitSeq(text, ",") {
			if strings.TrimSpace(part) == "" {
				continue
			}
			if err := o.pair(v, part, "=:"); err != nil {
				return err
			}
		}
		return nil
	}
	return o.scalar(v, text)
}

// pair adds one pair to map v. The key ends at the first of separators.
func (o *option) pair(v reflect.Value, text, separators string) error {
	i := strings.IndexAny(text, separators)
	if i < 1 {
		return fmt.Errorf("%q is not a pair like key%cvalue", text, separators[0])
	}
	value := reflect.New(v.Type().Elem()).Elem()
	if err := o.scalar(value, text[i+1:]); err != nil {
		return err
	}
	if v.IsNil() {
		v.Set(reflect.MakeMap(v.Type()))
	}
	v.SetMapIndex(reflect.ValueOf(strings.TrimSpace(text[:i])), value)
	return nil
}

// fromText reports whether a variable can set the key. Lists and maps of stanzas are possible only in files.
func (o *option) fromText() bool {
	t := stored(o.typ)
	if t.Kind() == reflect.Slice {
		return t.Elem().Kind() == reflect.String
	}
	if t.Kind() == reflect.Map {
		return t.Elem().Kind() == reflect.String || t.Elem() == durationType
	}
	return t.Kind() != reflect.Pointer
}

// start is the default of an option; invalid means the field's zero value.
func (o *option) start() reflect.Value {
	if o.initial == "" {
		return reflect.Value{}
	}
	v := reflect.New(stored(o.typ)).Elem()
	if err := o.text(v, o.initial); err != nil {
		panic(fmt.Sprintf("default of %s: %v", o.key, err))
	}
	return v
}

// set puts a stored value into its field of a struct. It returns what is wrong with the value.
func (o *option) set(options, v reflect.Value) (problems []string) {
	for _, err := range o.check(v) {
		problems = AppendProblem(problems, "%s: %v", o.key, err)
	}
	if o.index == nil {
		return problems
	}
	field := options.FieldByIndex(o.index)
	if o.not {
		field.SetBool(!v.Bool())
		return problems
	}
	if o.tag.Get("list") == "commas" {
		all := strings.Join(v.Interface().([]string), ",")
		v = reflect.New(v.Type()).Elem()
		_ = o.text(v, all) // texts cannot be wrong
		if v.Len() == 0 {
			return problems
		}
	}
	return append(problems, o.convert(field, v, "")...)
}

// convert sets dst to src, which has the stored type. In a map of is " of " and the key.
func (o *option) convert(dst, src reflect.Value, of string) (problems []string) {
	wrong := func(why string) []string { return []string{fmt.Sprintf("%s: %q%s %s", o.key, src.String(), of, why)} }
	switch t := dst.Type(); {
	case t == src.Type():
		dst.Set(src)
	case t == addrType:
		a, err := netip.ParseAddr(src.String())
		if err != nil {
			return wrong("is not an IP address")
		}
		dst.Set(reflect.ValueOf(a))
	case t == prefixType:
		p, err := netip.ParsePrefix(src.String())
		if a, aerr := netip.ParseAddr(src.String()); aerr == nil {
			p, err = netip.PrefixFrom(a, a.BitLen()), nil
		}
		if err != nil {
			return wrong("is not a network such as 10.0.0.0/8")
		}
		dst.Set(reflect.ValueOf(p.Masked()))
	case t.Kind() == reflect.Pointer:
		dst.Set(reflect.New(t.Elem()))
		return o.convert(dst.Elem(), src, of)
	case t.Kind() == reflect.Slice:
		dst.Set(reflect.MakeSlice(t, src.Len(), src.Len()))
		for i := 0; i < src.Len() && len(problems) <= maxProblems; i++ {
			problems = append(problems, o.convert(dst.Index(i), src.Index(i), of)...)
		}
	case t.Kind() == reflect.Map:
		dst.Set(reflect.MakeMap(t))
		for it := src.MapRange(); it.Next() && len(problems) <= maxProblems; {
			e := reflect.New(t.Elem()).Elem()
			problems = append(problems, o.convert(e, it.Value(), " of "+it.Key().String())...)
			dst.SetMapIndex(it.Key(), e)
		}
	default:
		dst.Set(src.Convert(t))
	}
	return problems
}
