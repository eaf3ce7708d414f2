package httpapi

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"

	"berth"
)

// form holds the query parameters of a request.
type form url.Values

// parseForm is url.ParseQuery with errors for clients.
func parseForm(query string) (form, error) {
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
	return form(values), nil
}

const maxParams = 10000

func (f form) has(name string) bool     { return url.Values(f).Has(name) }
func (f form) get(name string) string   { return url.Values(f).Get(name) }
func (f form) all(name string) []string { return f[name] }
func (f form) encode() string           { return url.Values(f).Encode() }

// flag reads a boolean parameter. One without a value is true.
func (f form) flag(name string) (bool, error) {
	if !f.has(name) {
		return false, nil
	}
	v := f.get(name)
	if v == "" {
		return true, nil
	}
	return strconv.ParseBool(v)
}

// number reads a parameter that is an unsigned number.
func (f form) number(name string) (uint64, error) {
	n, err := strconv.ParseUint(f.get(name), 10, 64)
	if err != nil {
		return 0, berth.Rejected(err.Error())
	}
	return n, nil
}

// with returns a copy of f in which a parameter has this value only.
func (f form) with(name, value string) form {
	out := form{}
	maps.Copy(out, f)
	out[name] = []string{value}
	return out
}
