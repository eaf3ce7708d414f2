package labels

import (
	"strconv"
	"strings"
)

// unquoteValue removes the quotes that Compose's list syntax and --env-file leave in a value:
// those around the whole value, and in a list those around each item.
func unquoteValue(field, value string) string {
	value = unquote(value)
	switch field {
	case "name", "tags", "hosts", "ports":
		items := strings.Split(value, ",")
		for i, item := range items {
			if items[i] = unquote(item); items[i] == item {
				return value // the quotes are content, as in the tag Host("a","b","c")
			}
		}
		return strings.Join(items, ",")
	}
	return value
}

// unquote removes one pair of quotes that encloses all of s. `"test" -f "/a b"` has none.
func unquote(s string) string {
	text := strings.TrimSpace(s)
	if len(text) < 2 || text[0] != text[len(text)-1] || text[0] != '"' && text[0] != '\'' {
		return s
	}
	if inner := text[1 : len(text)-1]; !strings.Contains(inner, text[:1]) {
		return inner
	}
	if inner, err := strconv.Unquote(text); err == nil { // the quotes inside are escaped
		return inner
	}
	return s
}
