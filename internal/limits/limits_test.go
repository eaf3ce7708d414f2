package limits

import (
	"encoding/json"
	"fmt"
	"regexp/syntax"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestRegexp_RefusesWhatExpands(t *testing.T) {
	hosts := make([]string, 800)
	for i := range hosts {
		hosts[i] = fmt.Sprintf("%x-web", i*7919)
	}
	for expr, want := range map[string]string{
		`^(` + strings.Join(hosts, "|") + `)$`:          "",
		`^[0-9a-f]{64}$`:                                "",
		`(?i)^[а-я\pL]+-東京-\d{1,3}$`:                    "",
		`(?:` + strings.Repeat("a", 3000) + `){1000}`:   "the limit is 20000",
		`((abcdefghijklmnopqrstuvwxyz){30}){30}`:        "the limit is 20000",
		`(?i)` + strings.Repeat(`a-서울|`, 500):           "",
		`(?i)` + strings.Repeat(`[a-z]-서\[a-서]`, 9):     "",
		`(?i)` + strings.Repeat(`\Q[a-서]\E`, 9):         "",
		`(?i)` + strings.Repeat(`[-서][a\-서][\w-서]`, 9):  "",
		`(?i)` + strings.Repeat(`[가-힣]`, 20):            "",
		`(?i)` + strings.Repeat(`[]B-𞥂]`, 3):            "the limit is 250000",
		`(?i)` + strings.Repeat(`[[:word:]\]-𞥂]`, 3):    "the limit is 250000",
		`(?i)` + strings.Repeat(`\\[^]\x42-𞥂]`, 3):      "the limit is 250000",
		`(?i)` + strings.Repeat(`[A-[:word:][]B-𞥂]`, 3): "the limit is 250000",
		`^\pL{990}$`:               "the limit is 20000",
		strings.Repeat(`\pL`, 101): "the limit is 250000",
		`(?i)` + strings.Repeat(`[B-\x{1E942}]`, 3): "the limit is 250000",
		`(?si:` + strings.Repeat(`[B-𞥂]`, 3) + `)`:  "the limit is 250000",
		strings.Repeat("a", RegexpBytes+1):          "the limit is 16384",
		`(`:                                         "missing closing )",
	} {
		if _, err := Regexp(expr); want == "" && err != nil || want != "" && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.60s: got %.200v, want %q", expr, err, want)
		}
	}
}

// The estimate is close to the size of the program.
func FuzzRegexp(f *testing.F) {
	for _, expr := range []string{`a{2,50}b*`, `(|a|bc){9,}`, `((a*){3}|^$){0,7}`, `(?i)[a-\x{100}]-`} {
		f.Add(expr)
	}
	f.Fuzz(func(t *testing.T, expr string) {
		size, err := new(Regexps).Add(expr)
		if err != nil {
			return
		}
		tree, err := syntax.Parse(expr, syntax.Perl)
		testutil.NoError(t, err)
		program, err := syntax.Compile(tree.Simplify())
		testutil.NoError(t, err)
		if len(program.Inst) > 3*size+3 {
			t.Errorf("%s: %d instructions, estimated %d", expr, len(program.Inst), size)
		}
	})
}

func countItems(v any) (n int) {
	switch v := v.(type) {
	case []any:
		for _, x := range v {
			n += 1 + countItems(x)
		}
	case map[string]any:
		for _, x := range v {
			n += countItems(x)
		}
	}
	return n
}

// A large range is counted, whatever surrounds it.
func FuzzParsedRunes(f *testing.F) {
	for _, before := range []string{`[`, `[]`, `\Q[\E[`, `[[:word:]`, `[A-[:word:][]`, `\\[\]`} {
		f.Add(before)
	}
	f.Fuzz(func(t *testing.T, before string) {
		_, forwards := syntax.Parse(before+`ä-서]`, syntax.Perl)
		_, backwards := syntax.Parse(before+`서-ä]`, syntax.Perl)
		isRange := forwards == nil && strings.HasSuffix(fmt.Sprint(backwards), "`서-ä`")
		if n := parsedRunes(`(?i)` + before + `ä-서]`); isRange && n < '서'-'ä' {
			t.Errorf("after %q, the range counts %d", before, n)
		}
	})
}

// CheckJSON counts exactly the items that the decoder makes.
func FuzzCheckJSON(f *testing.F) {
	for _, text := range []string{`[]`, `[ [ ] , {"a,[":"\",[","b":[1, "]"]} ]`, `"\\"`, `{"a":1,"b":2}`, `["`, `]]}`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		padded := func(items int) []byte { return []byte(`[` + strings.Repeat("0,", items-1) + text + `]`) }
		var v any
		if json.Unmarshal([]byte(text), &v) != nil || countItems(v) >= JSONItems {
			_ = CheckJSON(padded(JSONItems / 2))
			return
		}
		if CheckJSON(padded(JSONItems-countItems(v)+1)) == nil {
			t.Errorf("%s: one item too many is accepted", text)
		}
		if again, _ := json.Marshal(v); len(again) < len(text) && strings.Contains(text, "{") && strings.Count(text, ":") != strings.Count(string(again), ":") {
			return // a member is given twice, and both are decoded
		}
		if err := CheckJSON(padded(JSONItems - countItems(v))); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	})
}
