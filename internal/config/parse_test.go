package config

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/parser"
	"gopkg.in/yaml.v3"

	"berth/internal/text/textfile"
)

// yamlForms are a beginning, an entry to repeat, and an end.
var yamlForms = [][3]string{
	{"a: [", "x,", "]"},
	{"%YAML 1.1\n---\na: !!seq &u [ # it's\n", ` "x,\"]", 'it''s, ]', it's "b, c: d, # ,]` + "\n", "]"},
	{`{"a":{`, `"k":[1,{"b":null}],`, "}}"},
	{"a:\n", "- x\n", "b: 1\n"},
	{"a:\n  b:\n", "    - name: x # [\n      tags: [a,\n b]\n\n", ""},
	{"", "k:\n- - a\n  - b\n-\n'q': &unused\n  r:\n", "...\n"},
	{"", "k: |+\n  - \"a\n  b: [\n\nl: one\n  'two\nm: \"x\n- y\"\n", ""},
	{"a: &used {b: 1}\nc:\n", "  - >-\n   text\n  - !!str 1\n", "  - *used\n"},
}

func TestCutPieces_LeavesLittleForOneParse(t *testing.T) {
	for _, form := range yamlForms {
		text := []byte(form[0] + strings.Repeat(form[1], 40_000/len(form[1])) + form[2])
		spans, _ := splitYAML(text, 4000)
		rest, cut := cutPieces(text, spans)
		root, _, err := yamlRoots(rest)
		if left := len(rest) - newlines(rest); err != nil || left > 1000 || cut.locate(root) != len(cut) {
			t.Errorf("%q: %d bytes are left beside %d pieces: %v", form, left, len(cut), err)
		}
	}
}

// A text gives the same nodes in pieces as it does whole, or is refused both ways.
func FuzzYAMLPieces(f *testing.F) {
	for _, form := range yamlForms {
		for _, size := range []uint8{4, 20, 70} {
			f.Add(form[0]+strings.Repeat(form[1], 4)+form[2], size)
		}
	}
	f.Add("a: &a [1, 2, 3, 4]\nb: [&a 5, 6, *a, 7]\n? c\n: *a\n", uint8(6))
	f.Fuzz(func(t *testing.T, input string, size uint8) {
		text := textfile.Clean([]byte(input))
		var d decoder
		got, want := d.parseYAML(text, int(size)), new(decoder).parseYAML(text, len(text))
		if describe(got) != describe(want) {
			t.Errorf("got %s %q\nwant %s", describe(got), d.problems, describe(want))
		}
	})
}

func describe(n node) string {
	switch {
	case n == nil:
		return "nothing"
	case n.isNull(): // the library's line of an empty value depends on how far it has read ahead
		return "null"
	case n.kind() == yaml.ScalarNode:
		return fmt.Sprintf("%x%q", n[:sizeAt], n.text())
	}
	var items []string
	for _, item := range n.items() {
		items = append(items, describe(item))
	}
	return fmt.Sprintf("%x%s", n[:sizeAt], items)
}

// The parser accepts what the library accepts without dropping a token, and finds the same structure.
func FuzzParseHCL(f *testing.F) {
	f.Add("a = 1, b \"c\" d { e = [true, 1.5,, [\"x\"] [] {f = -2},] } # g\nh = <<X\ni\nX\n")
	f.Add("a { b = } }")
	f.Add("a = [1 2]")
	f.Fuzz(func(t *testing.T, input string) {
		text := plainHCL(textfile.Clean([]byte(input)))
		var d decoder
		got := d.parseHCL(text)
		if bytes.IndexByte(text, 0) >= 0 || strings.Count(input, "[")+strings.Count(input, "{") > maxDepth {
			return
		}
		file, err := parser.Parse(text)
		if err != nil {
			if got != nil {
				t.Errorf("accepted in spite of %v", err)
			}
			return
		}
		want := hclParser{d: new(decoder)}
		root := want.open(yaml.MappingNode, "", 1)
		kept := want.fromAST(file.Node)
		for next := hclTokens(text); ; {
			if word := next().Text; word == "" {
				break
			} else if word != "," && word != "=" {
				kept--
			}
		}
		if (kept == 0 || got != nil) && !bytes.Equal(got, want.close(root)) {
			t.Errorf("got %q %q\nwant %q", got, d.problems, want.nodes)
		}
	})
}

// fromAST returns how many literals and brackets it has written.
func (p *hclParser) fromAST(n ast.Node) (tokens int) {
	switch n := n.(type) {
	case *ast.ObjectList:
		for _, item := range n.Items {
			tokens += p.fromAST(item)
		}
		return tokens
	case *ast.ObjectItem:
		for i, key := range n.Keys {
			if i > 0 {
				defer p.close(p.open(yaml.MappingNode, "", key.Pos().Line))
			}
			p.literal(key.Token)
		}
		return len(n.Keys) + p.fromAST(n.Val)
	case *ast.ObjectType:
		defer p.close(p.open(yaml.MappingNode, "", n.Pos().Line))
		return 2 + p.fromAST(n.List)
	case *ast.ListType:
		defer p.close(p.open(yaml.SequenceNode, "", n.Pos().Line))
		for _, item := range n.List {
			tokens += p.fromAST(item)
		}
		return 2 + tokens
	}
	p.literal(n.(*ast.LiteralType).Token)
	return 1
}

func TestRead_StopsAtTooManyProblems(t *testing.T) {
	var text strings.Builder
	for i := range 3 * maxProblems {
		fmt.Fprintf(&text, "k%d: 1\n", i)
	}
	_, err := NewTable(struct{}{}, nil, nil).Read(Sources{Inline: []string{text.String()}})
	if all := err.(*Error).Problems; len(all) != maxProblems+1 || !strings.Contains(all[maxProblems], "left out") {
		t.Errorf("%d problems, the last is %q", len(all), all[len(all)-1])
	}
}
