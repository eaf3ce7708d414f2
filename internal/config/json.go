package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/hashicorp/hcl/hcl/token"
	"gopkg.in/yaml.v3"

	"berth/internal/text/textfile"
)

func newlines(text []byte) int { return bytes.Count(text, []byte("\n")) }

// jsonDocument reads text if it is a JSON object, or is meant to be one. It returns false for
// YAML, which files of any name may hold.
func (d *decoder) jsonDocument(text []byte, into values) bool {
	if first := hclTokens(text)().Type; first == token.IDENT || first == token.SUB {
		return false // StrictJSON is slow on a long text that is not JSON
	}
	strict := textfile.StrictJSON(text)
	if content := bytes.TrimSpace(strict); !bytes.HasPrefix(content, []byte("{")) {
		return len(content) == 0
	}
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal(strict, new(json.RawMessage)), &syntax) {
		if d.format != "json" || new(decoder).parseYAML(text) != nil {
			return false
		}
		line := 1 + newlines(strict[:max(syntax.Offset-1, 0)])
		d.fail(line, "%v%s", syntax, quoteHint(text, line))
		return true
	}
	if !utf8.Valid(strict) { // Consul starts with it
		d.warn(lineNotUTF8(strict), "%s; characters were replaced", notUTF8)
	}
	r := &jsonReader{tokens: json.NewDecoder(bytes.NewReader(strict)), text: strict, line: 1}
	r.tokens.UseNumber()
	d.json = true
	d.section(r.node(), place{table: d.table, values: into}, 0)
	return true
}

// jsonReader translates valid JSON into the nodes that YAML gives.
type jsonReader struct {
	tokens *json.Decoder
	text   []byte
	line   int
	offset int64 // up to which lines are counted
}

func (r *jsonReader) next() json.Token {
	token, _ := r.tokens.Token() // the text is valid, which also bounds its depth
	r.line += newlines(r.text[r.offset:r.tokens.InputOffset()])
	r.offset = r.tokens.InputOffset()
	return token
}

func (r *jsonReader) node() *yaml.Node {
	token := r.next()
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.line}
	switch token := token.(type) {
	case nil:
		n.Tag = "!!null"
	case string:
		n.Tag, n.Value = "!!str", token
	case json.Delim:
		if n.Kind = yaml.SequenceNode; token == '{' {
			n.Kind = yaml.MappingNode
		}
		for r.tokens.More() {
			n.Content = append(n.Content, r.node())
		}
		r.next()
	default:
		n.Value = fmt.Sprint(token)
	}
	return n
}
