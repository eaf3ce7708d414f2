package acl

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/parser"
	"github.com/hashicorp/hcl/hcl/scanner"
	"github.com/hashicorp/hcl/hcl/token"
)

const (
	maxText  = 64 << 10
	maxDepth = 16
)

// member is a name in the text with what belongs to it: a value, or an object with further members. HCL and JSON become the same
// members: service "web" { policy = "read" } is {"service": {"web": {"policy": "read"}}}.
type member struct {
	name    string
	at      int // offset in the text
	value   string
	object  bool
	members []member
}

// word is the name as a word of the language, where letters may be large.
func (m member) word() string { return strings.ToLower(m.name) }

// place returns line and column.
func (r *reader) place(at int) string {
	before := r.text[:at]
	return fmt.Sprintf("%d:%d", strings.Count(before, "\n")+1, utf8.RuneCountInString(before[strings.LastIndex(before, "\n")+1:])+1)
}

// members reads the text. The parser of HCL panics on some texts: those are refused like other wrong ones.
func (r *reader) members() (out []member, err error) {
	defer func() {
		if p := recover(); p != nil {
			out, err = nil, r.failed("%v", p)
		}
	}()
	if len(r.text) > maxText {
		return nil, r.failed("the rules have %d bytes, the limit is %d: use several policies", len(r.text), maxText)
	}
	if !utf8.ValidString(r.text) || strings.Contains(r.text, "\x00") { // for the scanner of HCL a zero is the end, for the parser it is not
		return nil, r.failed("the rules are not plain text in UTF-8")
	}
	if strings.HasPrefix(strings.TrimSpace(r.text), "{") {
		return r.json()
	}
	if err := r.checkHCL(); err != nil {
		return nil, err
	}
	file, err := parser.Parse([]byte(r.text))
	if err != nil {
		return nil, r.failed("%v", err)
	}
	return hclMembers(file.Node.(*ast.ObjectList)), nil
}

func (r *reader) tooDeep(at int) error {
	return r.failed("more than %d levels of braces at %s", maxDepth, r.place(at))
}

// checkHCL refuses two things before the parser meets them: deep nesting, because the parser calls itself for each brace, and missing
// values, because the parser leaves their names out without an error.
func (r *reader) checkHCL() error {
	s := scanner.New([]byte(r.text))
	s.Error = func(token.Pos, string) {} // the parser reports it
	var open []token.Type
	for last := token.EOF; ; {
		t := s.Scan()
		switch t.Type {
		case token.COMMENT:
			continue
		case token.LBRACE, token.LBRACK:
			if open = append(open, t.Type); len(open) > maxDepth {
				return r.tooDeep(t.Pos.Offset)
			}
		case token.RBRACE, token.RBRACK, token.EOF:
			inList := len(open) > 0 && open[len(open)-1] == token.LBRACK
			if last == token.ASSIGN || inList && t.Type == token.RBRACE {
				return r.failed("At %s: expected a value or the end of a list, got: %s", t.Pos, t.Type)
			}
			if t.Type == token.EOF {
				return nil
			}
			open = open[:max(0, len(open)-1)]
		}
		last = t.Type
	}
}

func hclMembers(list *ast.ObjectList) (out []member) {
	for _, item := range list.Items {
		m := hclValue(item.Val)
		for i := len(item.Keys) - 1; i >= 0; i-- {
			m.name, m.at = item.Keys[i].Token.Value().(string), item.Keys[i].Pos().Offset
			if i > 0 {
				m = member{object: true, members: []member{m}}
			}
		}
		out = append(out, m)
	}
	return out
}

func hclValue(n ast.Node) member {
	m := member{at: n.Pos().Offset, object: true}
	switch n := n.(type) {
	case *ast.ObjectType:
		m.members = hclMembers(n.List)
	case *ast.ListType:
		for _, e := range n.List {
			m.join(hclValue(e))
		}
	case *ast.LiteralType:
		m.object, m.value = false, n.Token.Text
		if n.Token.Type == token.STRING {
			m.value = n.Token.Value().(string)
		}
	}
	return m
}

// join adds an element of a list: objects in a list count as one object.
func (m *member) join(e member) {
	if e.object {
		m.members = append(m.members, e.members...)
	} else {
		m.members = append(m.members, e)
	}
}

// json reads the text as JSON. The library for HCL has a parser for that, too, but it skips what it does not understand.
func (r *reader) json() ([]member, error) {
	d := json.NewDecoder(strings.NewReader(blankTrailingCommas(r.text)))
	root, err := r.jsonValue(d, 0)
	if err != nil {
		return nil, err
	}
	if rest := strings.TrimSpace(r.text[d.InputOffset():]); rest != "" {
		return nil, r.failed("At %s: text after the last brace", r.place(len(r.text)-len(rest)))
	}
	return root.members, nil
}

var stringOrTrailingComma = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"?|,\s*[\]}]`)

// blankTrailingCommas replaces them with spaces, so that positions stay the same. Consul accepts them.
func blankTrailingCommas(text string) string {
	return stringOrTrailingComma.ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == ',' {
			return " " + match[1:]
		}
		return match
	})
}

// jsonToken returns a token and where it begins.
func (r *reader) jsonToken(d *json.Decoder) (t json.Token, at int, err error) {
	at = len(r.text) - len(strings.TrimLeft(r.text[d.InputOffset():], " \t\r\n,:"))
	if t, err = d.Token(); err != nil {
		err = r.failed("At %s: %v", r.place(at), err)
	}
	return t, at, err
}

func (r *reader) jsonValue(d *json.Decoder, depth int) (m member, err error) {
	t, at, err := r.jsonToken(d)
	if err != nil {
		return m, err
	}
	m.at = at
	open, ok := t.(json.Delim)
	if !ok {
		if t != nil {
			m.value = fmt.Sprint(t)
		}
		return m, nil
	}
	if depth == maxDepth {
		return m, r.tooDeep(at)
	}
	m.object = true
	for d.More() {
		var name json.Token
		if open == '{' {
			if name, at, err = r.jsonToken(d); err != nil {
				return m, err
			}
		}
		e, err := r.jsonValue(d, depth+1)
		if err != nil {
			return m, err
		}
		if open == '{' {
			e.name, e.at = name.(string), at
			m.members = append(m.members, e)
		} else {
			m.join(e)
		}
	}
	_, _, err = r.jsonToken(d) // the closing one
	return m, err
}
