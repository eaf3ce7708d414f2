// Package filter evaluates the filter expressions of Consul's API.
//
// go-bexpr parses and evaluates each comparison. This package reads what joins them, that is and,
// or, not, any, all and parentheses, because the time of go-bexpr's parser grows fourfold with each
// level of parentheses and its evaluation cannot be limited.
package filter

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/hashicorp/go-bexpr"
	"github.com/hashicorp/go-bexpr/grammar"

	"berth/internal/limits"
)

// Limits of an expression.
const (
	MaxBytes       = 64 << 10
	MaxComparisons = 2000
	MaxDepth       = 64 // of parentheses, not, any and all
)

const (
	space   = `[ \t\r\n]`
	literal = "(?:\"[^\"]*\"|`[^`]*`)"
	operand = `(?:` + literal + `|(?:[\w/.-]|\[` + space + `*` + literal + space + `*\])+)`
	name    = `(_|[a-zA-Z][\w/]*)`
)

var (
	// comparisonText finds where a comparison ends.
	comparisonText = spaced(`^` + operand + `(?: *[=!]= *` + operand + `| +is +(?:not +)?(?:empty|nil)` +
		`| +(?:not +)?(?:in|contains|matches) +` + operand + `)`)
	loopHead = spaced(`^(any|all) +(` + operand + `) +as +` + name + `(?: *, *` + name + `)? *\{`)
)

// spaced compiles an expression in which " +" and " *" stand for any white space.
func spaced(expr string) *regexp.Regexp {
	return regexp.MustCompile(strings.NewReplacer(" +", space+"+", " *", space+"*").Replace(expr))
}

// Parse reads an expression. It refuses one that is above a limit.
func Parse(expr string) (*Filter, error) {
	if err := limits.CheckText("the filter", expr, MaxBytes); err != nil {
		return nil, err
	}
	perItem := max(fuelPerItem, fuelPerByte*len(expr))
	p := &parser{text: expr, rest: expr, filter: &Filter{fuel: maxFuel, perItem: perItem, most: max(maxFuel, perItem)}}
	root, err := p.or(0)
	if err != nil {
		return nil, err
	}
	if p.skipSpace(); p.rest != "" {
		return nil, p.expected(`"and", "or" or the end`)
	}
	if len(p.comparisons) > MaxComparisons {
		return nil, fmt.Errorf("the filter has %d comparisons, and the limit is %d: send several requests",
			len(p.comparisons), MaxComparisons)
	}
	p.filter.root = root
	return p.filter, p.compile()
}

type parser struct {
	text, rest  string
	filter      *Filter
	comparisons []*comparison
}

func (p *parser) skipSpace() { p.rest = strings.TrimLeft(p.rest, " \t\r\n") }

// take skips a bracket, if it comes next.
func (p *parser) take(bracket string) (found bool) {
	p.skipSpace()
	p.rest, found = strings.CutPrefix(p.rest, bracket)
	return found
}

// keyword skips a word, if it comes next and is not the beginning of a longer one.
func (p *parser) keyword(word string) bool {
	p.skipSpace()
	after, found := strings.CutPrefix(p.rest, word)
	if !found || after == "" || !strings.Contains(" \t\r\n(", after[:1]) {
		return false
	}
	p.rest = after
	return true
}

func (p *parser) expected(what string) error {
	found := "the end"
	if p.rest != "" {
		found = fmt.Sprintf("%.24q", p.rest)
	}
	return fmt.Errorf("at byte %d: expected %s, found %s", len(p.text)-len(p.rest)+1, what, found)
}

func (p *parser) or(depth int) (node, error)  { return p.chain("or", p.and, depth) }
func (p *parser) and(depth int) (node, error) { return p.chain("and", p.term, depth) }

func (p *parser) chain(word string, part func(depth int) (node, error), depth int) (node, error) {
	c := &chain{until: word == "or"}
	for more := true; more; more = p.keyword(word) {
		n, err := part(depth)
		if err != nil {
			return nil, err
		}
		c.parts = append(c.parts, n)
	}
	if len(c.parts) == 1 {
		return c.parts[0], nil
	}
	return c, nil
}

func (p *parser) term(depth int) (node, error) {
	if depth > MaxDepth {
		return nil, fmt.Errorf("the filter is nested too deeply: the limit is %d levels", MaxDepth)
	}
	if p.take("(") {
		return p.enclosed(")", depth)
	}
	start := *p
	var negated error
	if p.keyword("not") {
		var n node
		if n, negated = p.term(depth + 1); negated == nil {
			return negation{n}, nil
		}
		*p = start // "not" may be a value, as in: not in Tags
	}
	if text := comparisonText.FindString(p.rest); text != "" {
		p.rest = p.rest[len(text):]
		c := &comparison{text: text}
		p.comparisons = append(p.comparisons, c)
		return c, nil
	}
	if head := loopHead.FindStringSubmatch(p.rest); head != nil {
		return p.loop(head, depth)
	}
	if negated != nil {
		return nil, negated
	}
	return nil, p.expected(`a comparison such as Name == "web"`)
}

func (p *parser) enclosed(closer string, depth int) (node, error) {
	n, err := p.or(depth + 1)
	if err == nil && !p.take(closer) {
		return nil, p.expected(`"and", "or" or "` + closer + `"`)
	}
	return n, err
}

// loop reads any or all. head has the groups of loopHead.
func (p *parser) loop(head []string, depth int) (node, error) {
	p.rest = p.rest[len(head[0]):]
	l := &loop{until: head[1] == "any", list: &comparison{text: head[2] + " is empty"}, only: head[3]}
	if head[4] != "" {
		l.only, l.key, l.value = "", head[3], head[4]
	}
	if l.only == "" && l.key == l.value {
		return nil, fmt.Errorf("%q cannot be the name of both the index and the value", l.key)
	}
	p.comparisons = append(p.comparisons, l.list) // so that go-bexpr reads the selector
	var err error
	l.body, err = p.enclosed("}", depth)
	return l, err
}

// compile has go-bexpr read the comparisons.
func (p *parser) compile() error {
	var regexps limits.Regexps
	for _, c := range p.comparisons {
		tree, err := grammar.Parse("", []byte(c.text))
		if err != nil {
			return fmt.Errorf("in %.64q: %w", c.text, err)
		}
		match, ok := tree.(*grammar.MatchExpression)
		if !ok {
			return fmt.Errorf("%.64q is not a comparison", c.text)
		}
		c.path = match.Selector.Path
		if match.Operator == grammar.MatchMatches || match.Operator == grammar.MatchNotMatches {
			if c.regexpSize, err = regexps.Add(match.Value.Raw); err != nil {
				return err
			}
			p.filter.regexpSize += c.regexpSize
		}
	}
	for _, c := range p.comparisons {
		var err error
		if c.eval, err = bexpr.CreateEvaluator(c.text, bexpr.WithHookFn(p.filter.meter(c))); err != nil {
			return err
		}
	}
	return nil
}
