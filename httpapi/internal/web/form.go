package web

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"

	"berth"
)

// Form holds the query parameters of a request.
type Form url.Values

// ParseForm is url.ParseQuery with errors for clients.
func ParseForm(query string) (Form, error) {
	if query == "" {
		return nil, nil
	}
	if strings.Contains(query, ";") {
		return nil, errors.New("Invalid query string: parameters are separated by &; write a semicolon in one as %3B")
	}
	if strings.Count(query, "&") >= maxParams { // net/url refuses these too, without the number
		return nil, fmt.Errorf("Invalid query string: it has more than %d parameters", maxParams)
	}
	values, err := url.ParseQuery(query)
	if err != nil {
		return nil, fmt.Errorf("Invalid query string: %w", err)
	}
	return Form(values), nil
}

const maxParams = 10000

// Has reports whether a parameter is present, with or without a value.
func (f Form) Has(name string) bool { return url.Values(f).Has(name) }

// Get returns the first value of a parameter, or "".
func (f Form) Get(name string) string { return url.Values(f).Get(name) }

// All returns all values of a parameter.
func (f Form) All(name string) []string { return f[name] }

// Encode returns the query string.
func (f Form) Encode() string { return url.Values(f).Encode() }

// Flag reads a boolean parameter. One without a value is true.
func (f Form) Flag(name string) (bool, error) {
	if !f.Has(name) {
		return false, nil
	}
	v := f.Get(name)
	if v == "" {
		return true, nil
	}
	return strconv.ParseBool(v)
}

// Number reads a parameter that is an unsigned number.
func (f Form) Number(name string) (uint64, error) {
	n, err := strconv.ParseUint(f.Get(name), 10, 64)
	if err != nil {
		return 0, berth.Rejected(err.Error())
	}
	return n, nil
}

// With returns a copy of f in which a parameter has this value only.
func (f Form) With(name, value string) Form {
	out := Form{}
	maps.Copy(out, f)
	out[name] = []string{value}
	return out
}

// OptionalNumber reads a parameter; 0 when it is not there.
func OptionalNumber(f Form, name string) (uint64, error) {
	if f.Get(name) == "" {
		return 0, nil
	}
	n, err := f.Number(name)
	if err != nil {
		return 0, berth.Invalid(fmt.Sprintf("Invalid %s=%q: use a whole number", name, f.Get(name)))
	}
	return n, nil
}
