package proxylabels

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// rule is a Traefik rule without parentheses, whose negations have moved to the matchers.
type rule struct {
	and         bool  // else or
	left, right *rule // nil for a matcher

	matcher string // in lower case
	args    []string
	negated bool
}

// ruleHosts returns the names that a rule can match, each with its paths. A rule with a syntax error has none.
func ruleHosts(from, text string, b *budget) map[string][]string {
	expr, err := parser.ParseExpr(text) // Traefik reads rules as Go expressions too
	if err != nil {
		return nil
	}
	hosts := map[string][]string{}
	r := newRule(expr, false, hosts)
	if r == nil {
		return nil
	}
	for host := range hosts {
		if strings.ContainsFunc(host, func(c rune) bool { return c > unicode.MaxASCII }) {
			b.skip(from, "Traefik refuses a rule with a non-ASCII host name; write the name in its xn-- form")
			return nil
		}
	}
	others := r.arguments() - len(hosts) // each can add a path to every name
	if !b.admit(from, len(hosts), product(len(hosts), 1+others)) {
		return nil
	}
	for host := range hosts {
		if hosts[host] = r.paths(host); len(hosts[host]) == 0 {
			delete(hosts, host)
		}
	}
	return hosts
}

// newRule returns nil for an expression that is no rule. It adds the names of host matchers to hosts.
func newRule(expr ast.Expr, negated bool, hosts map[string][]string) *rule {
	switch e := ast.Unparen(expr).(type) {
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			return newRule(e.X, !negated, hosts)
		}
	case *ast.BinaryExpr:
		left, right := newRule(e.X, negated, hosts), newRule(e.Y, negated, hosts)
		if left != nil && right != nil && (e.Op == token.LAND || e.Op == token.LOR) {
			return &rule{and: (e.Op == token.LAND) != negated, left: left, right: right}
		}
	case *ast.CallExpr:
		return newMatcher(e, negated, hosts)
	}
	return nil
}

func newMatcher(call *ast.CallExpr, negated bool, hosts map[string][]string) *rule {
	name, ok := call.Fun.(*ast.Ident)
	if !ok || len(call.Args) == 0 {
		return nil
	}
	r := &rule{matcher: strings.ToLower(name.Name), negated: negated}
	for _, arg := range call.Args {
		literal, ok := arg.(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			return nil
		}
		value, _ := strconv.Unquote(literal.Value) // the parser has checked it
		if value == "" {
			return nil
		}
		if r.isHost() {
			value = canonical(value)
		}
		if r.isHost() && !negated && value != "*" {
			hosts[value] = nil
		}
		r.args = append(r.args, value)
	}
	return r
}

func (r *rule) isHost() bool {
	return r.matcher == "host" || r.matcher == "hostheader" || r.matcher == "hostsni"
}

// arguments counts the arguments of all matchers.
func (r *rule) arguments() int {
	if r.left != nil {
		return r.left.arguments() + r.right.arguments()
	}
	return len(r.args)
}

// paths returns the paths for which a request to host can match; none if it cannot.
func (r *rule) paths(host string) []string {
	switch {
	case r.left != nil:
		left, right := r.left.paths(host), r.right.paths(host)
		switch {
		case !r.and:
		case len(left) == 0 || len(right) == 0:
			return nil
		case slices.Contains(left, anyPath):
			return right
		case slices.Contains(right, anyPath):
			return left
		}
		return append(left, right...)
	case r.isHost() && slices.Contains(r.args, host) == r.negated:
		return nil
	case strings.HasPrefix(r.matcher, "path") && !r.negated:
		return slices.Clone(r.args)
	}
	return []string{anyPath}
}
