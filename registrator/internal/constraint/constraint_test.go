package constraint

import (
	"strings"
	"testing"
)

func TestConstraint(t *testing.T) {
	c := Container{Name: "web-1", Image: "reg:5000/shop/web:2", Labels: map[string]string{"env": "prod", "empty": ""}}
	for expr, want := range map[string]bool{
		"": true, "label(env)=prod": true, "label(env)==dev": false, "label(env)!=dev": true, "label(none)": false, "label(empty)": true,
		"!label(none)": true, "image~*/shop/*": true, "image~redis*": false, "name~web-?": true, "name=web-1": true,
		"label(env)=prod && name~db*": false, "label(env)=dev || name~web*": true, "!(label(env)=prod && image~*web*)": false,
		"label(env)='prod' && (label(a)=b || label(empty)=\"\")": true, "label( env )=prod||label(x)": true,
	} {
		p, err := Parse(expr)
		if err != nil {
			t.Errorf("%s: %v", expr, err)
		} else if got := p.Match(c); got != want {
			t.Errorf("%s: %v", expr, got)
		}
	}
	for _, bad := range []string{"label(", "label(a)=b &&", "port=1", "(name=a", "name", "name=a b", "name~[", "label(a)='x", strings.Repeat("!", 200) + "label(a)"} {
		if _, err := Parse(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{"label(env)='prod' && !(image~*/shop/* || name!=web)", "name~[", "label("} {
		f.Add(seed, "web")
	}
	f.Fuzz(func(t *testing.T, expr, value string) {
		plain, err := Parse(expr)
		negated, negErr := Parse("!(" + expr + " )")
		if err != nil || negErr != nil || plain == nil {
			return
		}
		c := Container{Name: value, Image: value, Labels: map[string]string{"env": value}}
		if plain.Match(c) == negated.Match(c) {
			t.Errorf("%q and its negation agree on %q", expr, value)
		}
	})
}
