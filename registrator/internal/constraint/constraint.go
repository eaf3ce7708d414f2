// Package constraint has the language of the option constraint, which decides which containers are registered:
//
//	expr := and { "||" and } ; and := not { "&&" not } ; not := "!" not | "(" expr ")" | term
//	term := subject ( "=" | "!=" | "~" ) value | label(key)
//	subject := label(key) | image | name
//
// "~" matches a glob; label(key) alone asks whether the container has the label. Values end at a blank
// or operator unless quoted by ' " or `.
package constraint

import (
	"fmt"
	"path"
	"strings"
)

// Container is what a constraint can ask about.
type Container struct {
	Name, Image string
	Labels      map[string]string
}

// Constraint is a parsed expression.
type Constraint struct {
	eval func(Container) bool
}

// Match reports whether the constraint holds for in. A nil Constraint always holds.
func (c *Constraint) Match(in Container) bool { return c == nil || c.eval(in) }

// Parse returns nil for an empty expression. An error quotes the place at which it was found.
func Parse(s string) (*Constraint, error) {
	if strings.TrimSpace(s) == "" {
		return nil, nil
	}
	p := &parser{rest: s}
	eval, err := p.or(0)
	if err != nil {
		return nil, fmt.Errorf("%w at %q", err, p.place())
	}
	if p.space(); p.rest != "" {
		return nil, fmt.Errorf("unexpected text at %q", p.place())
	}
	return &Constraint{eval}, nil
}

type parser struct{ rest string }

type predicate = func(Container) bool

const maxDepth = 100

func (p *parser) place() string { return p.rest[:min(len(p.rest), 40)] }

func (p *parser) space() { p.rest = strings.TrimLeft(p.rest, " \t\n") }

func (p *parser) eat(tok string) bool {
	p.space()
	rest, ok := strings.CutPrefix(p.rest, tok)
	if ok {
		p.rest = rest
	}
	return ok
}

func (p *parser) or(depth int) (predicate, error) {
	return p.chain(depth, "||", p.and, func(a, b bool) bool { return a || b })
}

func (p *parser) and(depth int) (predicate, error) {
	return p.chain(depth, "&&", p.not, func(a, b bool) bool { return a && b })
}

// chain parses operands with the operator op between them.
func (p *parser) chain(depth int, op string, operand func(int) (predicate, error), join func(a, b bool) bool) (predicate, error) {
	left, err := operand(depth)
	for err == nil && p.eat(op) {
		var right predicate
		a := left
		if right, err = operand(depth); err == nil {
			left = func(c Container) bool { return join(a(c), right(c)) }
		}
	}
	return left, err
}

func (p *parser) not(depth int) (predicate, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("nested too deeply: the limit is %d levels", maxDepth)
	}
	if p.eat("!") {
		x, err := p.not(depth + 1)
		if err != nil {
			return nil, err
		}
		return func(c Container) bool { return !x(c) }, nil
	}
	if p.eat("(") {
		x, err := p.or(depth + 1)
		if err == nil && !p.eat(")") {
			err = fmt.Errorf("missing )")
		}
		return x, err
	}
	return p.term()
}

func (p *parser) term() (predicate, error) {
	p.space()
	var subject func(Container) (string, bool)
	label := false
	switch {
	case p.eat("label("):
		key, rest, ok := strings.Cut(p.rest, ")")
		if !ok {
			return nil, fmt.Errorf("missing ) after label(")
		}
		p.rest, label = rest, true
		key = strings.Trim(strings.TrimSpace(key), "'\"`")
		subject = func(c Container) (string, bool) { v, ok := c.Labels[key]; return v, ok }
	case p.eat("image"):
		subject = func(c Container) (string, bool) { return c.Image, true }
	case p.eat("name"):
		subject = func(c Container) (string, bool) { return c.Name, true }
	default:
		return nil, fmt.Errorf("want label(key), image or name")
	}
	for _, op := range []string{"!=", "==", "=", "~"} {
		if p.eat(op) {
			return p.compare(subject, op)
		}
	}
	if !label {
		return nil, fmt.Errorf("want =, != or ~")
	}
	return func(c Container) bool { _, ok := subject(c); return ok }, nil
}

func (p *parser) compare(subject func(Container) (string, bool), op string) (predicate, error) {
	want, err := p.value()
	if err != nil {
		return nil, err
	}
	switch op {
	case "!=":
		return func(c Container) bool { v, _ := subject(c); return v != want }, nil
	case "~":
		if _, err := path.Match(want, ""); err != nil {
			return nil, fmt.Errorf("pattern %q: %w", want, err)
		}
		return func(c Container) bool { v, ok := subject(c); return ok && glob(want, v) }, nil
	}
	return func(c Container) bool { v, ok := subject(c); return ok && v == want }, nil
}

// glob matches as path.Match does, except that * passes slashes, which images are full of.
func glob(pattern, s string) bool {
	const slash = "\x01"
	ok, err := path.Match(strings.ReplaceAll(pattern, "/", slash), strings.ReplaceAll(s, "/", slash))
	return err == nil && ok
}

func (p *parser) value() (string, error) {
	p.space()
	if p.rest == "" {
		return "", nil
	}
	if q := p.rest[0]; q == '\'' || q == '"' || q == '`' {
		v, rest, ok := strings.Cut(p.rest[1:], string(q))
		if !ok {
			return "", fmt.Errorf("a quote is not closed")
		}
		p.rest = rest
		return v, nil
	}
	end := strings.IndexAny(p.rest, " \t\n()&|!")
	if end < 0 {
		end = len(p.rest)
	}
	v := p.rest[:end]
	p.rest = p.rest[end:]
	return v, nil
}
