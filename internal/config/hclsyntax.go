package config

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/parser"
	"github.com/hashicorp/hcl/hcl/scanner"
	"github.com/hashicorp/hcl/hcl/token"
)

// parseHCL returns nil after a syntax error.
func (d *decoder) parseHCL(text []byte) *ast.ObjectList {
	if bytes.IndexByte(text, 0) >= 0 {
		d.fail(1, "the file has NUL bytes, as UTF-16 has: save it as UTF-8")
		return nil
	}
	if line := lineNotUTF8(text); line > 0 {
		d.fail(line, notUTF8)
		return nil
	}
	line, problem := checkHCLTokens(text)
	if problem == "" {
		file, err := parser.Parse(text)
		if err == nil {
			return file.Node.(*ast.ObjectList)
		}
		line, problem = explainHCL(err)
	}
	d.fail(line, "%s%s", problem, quoteHint(text, line))
	return nil
}

// checkHCLTokens finds what the library's parser mishandles. It recurses without a limit, and drops
// a key without an error if the value is missing or is a list that a brace closes. It reports the
// scanner's last error and not the first, and its errors quote words that may be secrets.
func checkHCLTokens(text []byte) (line int, problem string) {
	fail := func(at token.Pos, format string, args ...any) {
		if problem == "" {
			line, problem = at.Line, fmt.Sprintf(format, args...)
		}
	}
	s := scanner.New(text)
	s.Error = func(at token.Pos, message string) { fail(at, "%s", message) }
	var (
		open      []token.Token // brackets and braces
		last, key token.Token
		words     int // the key and its labels
	)
	for problem == "" {
		t := s.Scan()
		inList := len(open) > 0 && open[len(open)-1].Type == token.LBRACK
		switch {
		case t.Type == token.COMMENT:
			continue
		case last.Type == token.ASSIGN && !inList:
			if !t.Type.IsLiteral() && t.Type != token.LBRACE && t.Type != token.LBRACK {
				fail(last.Pos, "a value must follow =; write text in double quotes")
			}
		case !inList && (t.Type == token.IDENT || t.Type == token.STRING):
			if words++; words == 1 {
				key = t
			}
		case words == 0 || t.Type == token.LBRACE || t.Type == token.ASSIGN && words == 1:
			words = 0
		default:
			fail(key.Pos, "= or { must follow a key")
		}
		switch last = t; t.Type {
		case token.LBRACE, token.LBRACK:
			if open = append(open, t); len(open) > maxDepth {
				fail(t.Pos, "this is nested too deeply: the limit is %d levels", maxDepth)
			}
		case token.RBRACE, token.RBRACK:
			if len(open) == 0 {
				fail(t.Pos, "this %s closes nothing", t.Text)
				break
			}
			if opener := open[len(open)-1]; inList != (t.Type == token.RBRACK) {
				fail(opener.Pos, "this %s is not closed before the %s in line %d", opener.Text, t.Text, t.Pos.Line)
			}
			open = open[:len(open)-1]
		case token.EOF:
			return line, problem
		}
	}
	return line, problem
}

// withinList is what the parser puts before an error for each list around it, with the line of the cause.
var withinList = regexp.MustCompile(`^(?:error while trying to parse \w+ within list: At (\d+):\d+: )+`)

// hclWording replaces the parser's messages by plainer ones.
var hclWording = []struct {
	message *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`^expected: IDENT .*got:`), "expected a key, got:"},
	{regexp.MustCompile(`^no object keys found!`), "expected a key, got: ASSIGN"},
	{regexp.MustCompile(`.*parsing list.*: EOF$`), "list expected closing RBRACK got: EOF"},
	{regexp.MustCompile(`^unexpected token while parsing list: (\w+)`), "expected an item of a list, got: $1; write text in double quotes"},
	{regexp.MustCompile(`^error parsing list, expected comma or list end`), "expected a comma or the end of the list"},
}

// explainHCL returns the line and the cause of an error of the parser.
func explainHCL(err error) (line int, problem string) {
	at := &parser.PosError{Pos: token.Pos{Line: 1}, Err: err}
	errors.As(err, &at)
	line, problem = at.Pos.Line, at.Err.Error()
	if m := withinList.FindStringSubmatch(problem); m != nil {
		line, _ = strconv.Atoi(m[1]) // digits
		problem = problem[len(m[0]):]
	}
	for _, w := range hclWording {
		problem = w.message.ReplaceAllString(problem, w.with)
	}
	return line, problem
}
