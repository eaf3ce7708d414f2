//go:build releases

package releases

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// facts are statements about a program, such as "kv get -recurse". A later version may add facts
// and must keep all.
type facts map[string]bool

func (f facts) add(format string, args ...any) { f[fmt.Sprintf(format, args...)] = true }

// drop removes the facts that match pattern.
func (f facts) drop(pattern string) facts {
	re := regexp.MustCompile(pattern)
	maps.DeleteFunc(f, func(fact string, _ bool) bool { return re.MatchString(fact) })
	return f
}

// keptIn returns an error with the facts that other lacks.
func (f facts) keptIn(other facts) error {
	var lost []string
	for fact := range f {
		if !other[fact] {
			lost = append(lost, fact)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	slices.Sort(lost)
	return fmt.Errorf("%d missing:\n%s", len(lost), strings.Join(lost[:min(len(lost), 50)], "\n"))
}

// addValues adds the value of each leaf of decoded JSON.
func (f facts) addValues(path string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			f.addValues(path+"."+name, member)
		}
	case []any:
		for i, item := range v {
			f.addValues(fmt.Sprintf("%s[%d]", path, i), item)
		}
	case nil:
	default:
		f.add("%s = %#v", path, v)
	}
}

// addTypes adds the name and the type of each field of decoded JSON.
func (f facts) addTypes(path string, v any) {
	f.add("%s exists", path)
	if v != nil {
		f.add("%s is %T", path, v)
	}
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			f.addTypes(path+"."+name, member)
		}
	case []any:
		for _, item := range v {
			f.addTypes(path+"[]", item)
		}
	}
}
