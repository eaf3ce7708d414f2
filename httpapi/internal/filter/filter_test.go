package filter

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-bexpr"

	"berth/internal/testkit/testutil"
)

type part struct {
	Name string
	Tags []string
}

type item struct {
	Name  string
	Port  int
	Tags  []string
	Meta  map[string]string
	Lists map[string][]string
	Parts []*part
	Text  string
}

var sample = &item{Name: "web", Port: 80, Tags: []string{"a", "not", "or"}, Meta: map[string]string{"k": "v", "a b": ")"},
	Lists: map[string][]string{"l": {"x"}}, Parts: []*part{{"p", []string{"t"}}, {Name: "q"}}}

var comparisons = []string{
	`Name == "web"`, `Name!=web`, `Port == 80`, `Port==-1`, `a in Tags`, `not in Tags`, `or not in Tags`, `any in Tags`,
	`Tags contains "b"`, `Tags is not empty`, `Meta is nil`, `Meta.k matches "^v"`, "Meta[ `a b` ] == \")\"",
	`Meta.none != "and"`, `"/Meta/k" == v`, `Parts.0.Name == p`, `Name not matches "(x|y) or {"`, `Nope == 1`,
	`(any Tags as t { t == or })`, `(all Tags as i, t { i != 2 })`, `(any Meta as k { k == k })`,
	`(any Meta as _, v { v == v })`, `(all Lists.none as x { x == y })`, `(any Lists as k, l { any l as x { x == x } })`,
	`(any Parts as p { p.Name == p and (any p.Tags as t { t == t }) })`, `(all Parts as Name { Name.Name != web })`,
	`(any Name as x { x == y })`,
}

// sameAsLibrary checks that Parse takes all that go-bexpr can evaluate, with the same result.
func sameAsLibrary(t *testing.T, expr string) (compared bool) {
	t.Helper()
	var got bool
	f, err := Parse(expr)
	if err == nil {
		got, err = f.Match(sample)
	}
	if err != nil && (strings.Contains(err.Error(), "limit") || strings.Contains(err.Error(), "regexp") ||
		strings.Contains(err.Error(), "both the index")) {
		return false // also in a part that go-bexpr never reaches
	}
	library, libraryErr := bexpr.CreateEvaluator(expr, bexpr.WithMaxExpressions(30_000))
	if libraryErr != nil {
		return false
	}
	want, libraryErr := library.Evaluate(sample)
	if (err == nil) != (libraryErr == nil) || err == nil && got != want {
		t.Errorf("%s: got %v, %v; go-bexpr has %v, %v", expr, got, err, want, libraryErr)
	}
	return true
}

func randomExpression(r *rand.Rand, depth int) string {
	if depth == 0 {
		return comparisons[r.IntN(len(comparisons))]
	}
	left, right := randomExpression(r, depth-1), randomExpression(r, r.IntN(depth))
	return []string{left + " and " + right, left + "\nor " + right, "not " + left, "( " + left + ")"}[r.IntN(4)]
}

func TestMatch_IsThatOfTheLibrary(t *testing.T) {
	for _, expr := range comparisons {
		if !sameAsLibrary(t, expr) {
			t.Errorf("%s was not compared", expr)
		}
	}
	r, compared := rand.New(rand.NewPCG(1, 2)), 0
	for range 150 {
		if sameAsLibrary(t, randomExpression(r, 3)) {
			compared++
		}
	}
	if compared < 75 {
		t.Errorf("only %d expressions were compared", compared)
	}
}

func FuzzParse(f *testing.F) {
	for _, expr := range comparisons {
		f.Add(expr + " or not " + expr)
	}
	f.Fuzz(func(t *testing.T, expr string) { sameAsLibrary(t, expr) })
}

func TestParse_DeepNestingKeepsItsMeaning(t *testing.T) {
	for last, want := range map[string]bool{"Port == 80": true, "Port == 81": false} {
		expr := strings.Repeat("Name == web and (Name == db or (", 30) + last + strings.Repeat("))", 30)
		f, err := Parse("any Tags as t { " + expr + " }")
		testutil.NoError(t, err)
		got, err := f.Match(sample)
		testutil.NoError(t, err)
		testutil.Equal(t, got, want)
	}
}

func TestParse_ErrorsSayWhere(t *testing.T) {
	for expr, want := range map[string]string{
		`((`:                    `at byte 3: expected a comparison such as Name == "web", found the end`,
		`(Name == a`:            `at byte 11: expected "and", "or" or ")", found the end`,
		`Name == a AND b == c`:  `at byte 11: expected "and", "or" or the end, found "AND b == c"`,
		`not (Name == a) or`:    `at byte 17: expected "and", "or" or the end, found "or"`,
		`Name matches "("`:      "missing closing )",
		`Port == 1x`:            `in "Port == 1x": `,
		`any Tags as t { t = }`: "at byte 17: expected a comparison",
	} {
		if _, err := Parse(expr); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", expr, err, want)
		}
	}
}

func TestMatch_OnlyWorkThatMultipliesIsLimited(t *testing.T) {
	large := &item{Tags: slices.Repeat([]string{"t"}, 10_000), Text: strings.Repeat("a", 1<<16)}
	small := &item{Tags: slices.Repeat([]string{"t"}, 30), Text: "a"}
	medium := &item{Tags: slices.Repeat([]string{"t"}, 100)}
	const nested = `any Tags as a { any Tags as b { b == x } }`
	for _, c := range []struct {
		expr    string
		item    *item
		items   int
		refused bool
	}{
		{`any Tags as a { a == x }`, large, 1, false},
		{`any Tags as a { a == x or a == y or a == z }`, large, 1, true},
		{`Text matches "b[a-z]{30}"`, large, 1, false},
		{`Text matches "b[a-z]{600}"`, small, 20, false},
		{`Text matches "b[a-z]{600}"`, large, 1, true},
		{`any Tags as a { ` + strings.Repeat(`a == "name-123" or `, 500) + `a == x }`, small, 5, false},
		{nested, small, 20, false},
		{nested, medium, 1, false},
		{nested, medium, 20, true},
		{nested, large, 1, true},
		{strings.Repeat("all Tags as a { ", 20) + "a == t" + strings.Repeat("}", 20), small, 1, true},
	} {
		f, err := Parse(c.expr)
		testutil.NoError(t, err)
		for i := 0; i < c.items && err == nil; i++ {
			_, err = f.Match(c.item)
		}
		if c.refused && !strings.Contains(fmt.Sprint(err), "the limit is 25000") || !c.refused && err != nil {
			t.Errorf("%.60s on %d items with %d tags: %v", c.expr, c.items, len(c.item.Tags), err)
		}
	}
}
